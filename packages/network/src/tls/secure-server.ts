/**
 * A TLS port: hands over sockets after the handshake, if the client's certificate is valid or none is required.
 * Closes the others and reports why. Knows nothing of what travels inside.
 */
import assert from 'node:assert';
import { AsyncLocalStorage } from 'node:async_hooks';
import { constants } from 'node:crypto';
import { createServer as createPlainServer, type Server, type Socket } from 'node:net';
import { createServer, type SecureContextOptions, type TLSSocket } from 'node:tls';
import { type Dns, SYSTEM_DNS } from '../dns/dns.ts';
import { pace, whileAccepting, writeInPieces } from '../sockets/crowds.ts';
import { CertificateFiles } from './certificate-files.ts';
import { commonNameOf, isAllowed } from './certificate-names.ts';
import { CertificateChoice } from './further-certificates.ts';
import {
  certificateFailure,
  DISTRUSTED,
  type HandshakeFailure,
  handshakeFailure,
  isTlsStart,
  NO_CERTIFICATE,
  REVOKED,
} from './handshake-failure.ts';
import { HandshakePlaces } from './handshake-places.ts';
import { addressRefusal } from './holder-address.ts';
import {
  HANDSHAKE_TIMEOUT_MS,
  HANDSHAKES_MAX,
  HELLOS_A_TURN,
  PIECE_BYTES_MAX,
  PORT_PIECES_BYTES,
  RECORD_BYTES,
} from './limits.ts';
import { missingName } from './missing-name.ts';
import { CertificateFailure } from './pem-file.ts';
import { serverNameIn } from './server-name.ts';
import type { TlsConfig, TrustNotice } from './tls-config.ts';

/** type u8 · version u16 · length u16 */
const RECORD_HEAD_BYTES = 5;
const TOO_MANY: HandshakeFailure = {
  kind: 'tooManyHandshakes',
  reason: `more than ${HANDSHAKES_MAX} handshakes are under way, and this address has the most. Let clients open fewer connections at once`,
};

export interface SecureServerOptions {
  readonly config: TlsConfig;
  /** Protocols to agree on by ALPN, preferred ones first. Empty: the port uses no ALPN. */
  readonly protocols: readonly string[];
  /**
   * @param commonName from a verified certificate, if common names are users
   * @param raw the socket below TLS
   */
  readonly onSocket: (socket: TLSSocket, commonName: string | undefined, raw: Socket) => void;
  readonly onRefused: (remoteAddress: string, failure: HandshakeFailure) => void;
  /** Asked for each connection. The function that it gives sees the client's hello, and returns whether it has taken the socket. */
  readonly diversion?: () => ((socket: Socket, hello: Buffer) => boolean) | undefined;
  /** Used if certificates must match the client's address; undefined: the system's resolver. */
  readonly dns?: Dns | undefined;
}

export interface SecureServer {
  readonly server: Server;
  /** Closes connections that were not handed over yet. */
  abandonHandshakes(): void;
}

interface Handshake {
  readonly raw: Socket;
  readonly freePlace: () => void;
  readonly notice: TrustNotice | undefined;
}

/** @throws CertificateFailure if its files are unusable at the start */
export function createSecureServer(options: SecureServerOptions): SecureServer {
  const { config, onRefused } = options;
  const files = new CertificateFiles(config.own, config);
  // Unusable files fail the start.
  files.options();
  /** The raw sockets of connections that were not handed over yet. */
  const pending = new Set<Socket>();
  const places = new HandshakePlaces((address) => onRefused(address, TOO_MANY));
  const inTurn = pace(HELLOS_A_TURN, whileAccepting());
  const limitWrites = writeLimiter();
  /** Node does not tell which raw socket a TLS socket uses. Its events run in the async context of the raw socket. */
  const below = new AsyncLocalStorage<{ handshake: Handshake | undefined }>();
  const server = createPlainServer({ noDelay: true }, (socket) => {
    const usual = readFiles();
    if (usual === undefined) return void socket.destroy();
    const { notice } = files;
    pending.add(socket);
    socket.once('close', () => pending.delete(socket));
    const divert = options.diversion?.();
    // A silent connection takes no place.
    readFirstRecord(socket, (hello) => {
      if (divert?.(socket, hello)) return;
      socket.unshift(hello);
      places.take(socket, (freePlace) =>
        inTurn(socket, () => {
          if (socket.destroyed) return;
          const secure = serverFor(usual, hello);
          below.run({ handshake: { raw: socket, freePlace, notice } }, () =>
            secure.emit('connection', socket),
          );
        }),
      );
    });
  });
  const readFiles = (): SecureContextOptions | undefined => {
    try {
      return files.options();
    } catch (error) {
      if (!(error instanceof CertificateFailure)) throw error;
      onRefused('listener', { kind: 'files', reason: error.message });
      return undefined;
    }
  };
  const refuse = (socket: TLSSocket, failure: HandshakeFailure): void => {
    onRefused(socket.remoteAddress ?? 'unknown', failure);
    socket.on('error', () => {}).destroy();
  };
  const handOver = (socket: TLSSocket): void => {
    const context = below.getStore();
    assert(context?.handshake, 'a handshake must end in the context of its own connection');
    const { raw, freePlace } = context.handshake;
    // Timers that the connection starts inherit this context, and would keep a closed server in memory.
    context.handshake = undefined;
    pending.delete(raw);
    freePlace();
    limitWrites(socket);
    const certificate = config.commonNameIsUser ? socket.getPeerX509Certificate() : undefined;
    options.onSocket(socket, certificate === undefined ? undefined : commonNameOf(certificate), raw);
  };
  const onSecure = (socket: TLSSocket): void => {
    const refusal = config.requiresCertificate ? refusalOf(socket, config, files) : undefined;
    if (refusal !== undefined) refuse(socket, refusal);
    else if (!files.admits(socket, socket.getPeerX509Certificate(), below.getStore()?.handshake?.notice))
      refuse(socket, DISTRUSTED);
    else if (!config.requiresCertificate || !config.checksAddress) handOver(socket);
    else
      void addressRefusalOf(socket, options.dns ?? SYSTEM_DNS).then((reason) => {
        if (socket.destroyed) return;
        if (reason === undefined) handOver(socket);
        else refuse(socket, { kind: 'address', reason });
      });
  };
  const serverFor = serversByName(config, (context) =>
    tlsServer(options, context).on('secureConnection', onSecure),
  );
  return {
    server,
    abandonHandshakes: () => {
      for (const socket of pending) socket.destroy();
    },
  };
}

/** @returns a function that takes each connection of one port */
function writeLimiter(): (socket: TLSSocket) => void {
  let connections = 0;
  const pieceBytes = (): number =>
    Math.min(PIECE_BYTES_MAX, RECORD_BYTES * Math.ceil(PORT_PIECES_BYTES / RECORD_BYTES / connections));
  return (socket) => {
    connections++;
    socket.once('close', () => connections--);
    writeInPieces(socket, pieceBytes);
  };
}

/**
 * Keeps a server for each certificate. With `SNICallback`, Node 22 shows the usual certificate anyway if the client prefers its
 * kind of key.
 */
function serversByName(
  { further }: TlsConfig,
  create: (context: SecureContextOptions) => Server,
): (usual: SecureContextOptions, hello: Buffer) => Server {
  const serverOf = remembering(create);
  if (further === undefined) return serverOf;
  const choiceOf = remembering((usual) => new CertificateChoice(further, usual));
  return (usual, hello) => {
    const name = serverNameIn(hello);
    return serverOf(name === undefined ? usual : choiceOf(usual).optionsFor(name));
  };
}

function remembering<Made>(
  make: (context: SecureContextOptions) => Made,
): (context: SecureContextOptions) => Made {
  const made = new WeakMap<SecureContextOptions, Made>();
  return (context) => made.get(context) ?? made.set(context, make(context)).get(context)!;
}

function tlsServer(
  { config, protocols: own, onRefused }: SecureServerOptions,
  context: SecureContextOptions,
) {
  const server = createServer({
    ...context,
    // In a second handshake of TLS 1.2, a client could replace its checked certificate with any other.
    secureOptions: (context.secureOptions ?? 0) | constants.SSL_OP_NO_RENEGOTIATION,
    handshakeTimeout: HANDSHAKE_TIMEOUT_MS,
    requestCert: config.requiresCertificate,
    rejectUnauthorized: config.requiresCertificate && config.admitsWithoutCertificate !== true,
    ...(own.length > 0
      ? {
          ALPNCallback: ({ protocols }: { readonly protocols: readonly string[] }) =>
            own.find((protocol) => protocols.includes(protocol)),
        }
      : {}),
  });
  return server.on('tlsClientError', (error: NodeJS.ErrnoException, socket) => {
    // Node returns null if nothing was wrong, although its types exclude that.
    const code = (socket.authorizationError ?? undefined) as unknown as string | undefined;
    const { kind, reason } = missingName(error, socket, context) ?? handshakeFailure(error, code);
    const remedy = kind === NO_CERTIFICATE ? config.missingCertificateRemedy : undefined;
    onRefused(socket.remoteAddress ?? 'unknown', { kind, reason: remedy ? `${reason}. ${remedy}` : reason });
    // Node only reports a handshake that has timed out.
    socket.destroy();
  });
}

/** Why a client is refused after its handshake; undefined: it is not. */
function refusalOf(
  socket: TLSSocket,
  { allowedNames, admitsWithoutCertificate }: TlsConfig,
  files: CertificateFiles,
): HandshakeFailure | undefined {
  const certificate = socket.getPeerX509Certificate();
  if (certificate === undefined && admitsWithoutCertificate === true) return undefined;
  if (certificate === undefined || !socket.authorized)
    return certificateFailure(String(socket.authorizationError));
  if (files.isRevoked(certificate)) return REVOKED;
  if (allowedNames === undefined || isAllowed(certificate, allowedNames)) return undefined;
  return {
    kind: 'name',
    reason: `its certificate has none of the names that are let in (${allowedNames.names.join()})`,
  };
}

/**
 * Checks the address of a client with a verified certificate, in bounded time. Connections through a Unix socket have
 * no address.
 */
async function addressRefusalOf(socket: TLSSocket, dns: Dns): Promise<string | undefined> {
  const certificate = socket.getPeerX509Certificate();
  const { remoteAddress } = socket;
  if (certificate === undefined || remoteAddress === undefined) return undefined;
  // Errors before the handover need no report: the socket's close follows.
  const ignore = (): void => {};
  socket.on('error', ignore);
  let giveUp = ignore;
  const late = new Promise<string>((resolve) => {
    giveUp = () =>
      resolve(
        `DNS did not say in ${HANDSHAKE_TIMEOUT_MS} ms whether its certificate is for ${remoteAddress}`,
      );
  });
  const timer = setTimeout(giveUp, HANDSHAKE_TIMEOUT_MS);
  socket.once('close', giveUp);
  const refusal = await Promise.race([addressRefusal(certificate, remoteAddress, dns), late]);
  clearTimeout(timer);
  socket.off('close', giveUp);
  socket.off('error', ignore);
  return refusal;
}

/**
 * Reads the record with the client's hello, before any TLS server sees it. Gives all that it has read, also if that is not TLS, and
 * leaves the socket paused. Closes a connection that is too slow.
 */
function readFirstRecord(socket: Socket, take: (bytes: Buffer) => void): void {
  const close = (): void => void socket.destroy();
  const late = setTimeout(close, HANDSHAKE_TIMEOUT_MS).unref();
  let bytes = Buffer.alloc(0);
  const read = (chunk: Buffer): void => {
    bytes = Buffer.concat([bytes, chunk]);
    const isWhole =
      bytes.length >= RECORD_HEAD_BYTES && bytes.length >= RECORD_HEAD_BYTES + bytes.readUInt16BE(3);
    if (!isWhole && isTlsStart(bytes)) return;
    clearTimeout(late);
    socket.pause().off('data', read).off('end', close);
    take(bytes);
  };
  socket.on('error', close).on('end', close).on('data', read).resume();
}
