/** One WebDAV request from its head to its answer: user, resource, conditions, method (RFC 4918, class 2). */
import { isUtf8 } from 'node:buffer';
import { requestTarget } from '../../../host/http/request-target.ts';
import type { AccountClaim } from '../access/account-lookup.ts';
import type { DoorVisitor } from '../access/admission.ts';
import type { Door, DoorExchange } from '../exchange/door-exchange.ts';
import { preconditionFailed, requireConditions } from '../exchange/preconditions.ts';
import { legalInXml } from '../exchange/xml-writer.ts';
import { get, put } from './contents.ts';
import { type DavCall, type DavParts, sendDocument } from './dav-call.ts';
import { DavError, davErrorOf } from './dav-error.ts';
import {
  bareResource,
  type DavResource,
  exists,
  findResource,
  hrefOf,
  namesOfUrl,
  shownTimeMs,
} from './dav-resource.ts';
import { listHolds, parseIfHeader, tokensIn } from './if-header.ts';
import { lock, unlock } from './locking.ts';
import { copy, makeFolder, move, remove } from './naming.ts';
import { policyActionsOf } from './policy-actions.ts';
import { propfind, proppatch } from './properties.ts';

const METHODS: Readonly<Record<string, (call: DavCall) => Promise<void>>> = {
  GET: get,
  HEAD: get,
  PUT: put,
  DELETE: remove,
  MKCOL: makeFolder,
  COPY: copy,
  MOVE: move,
  PROPFIND: propfind,
  PROPPATCH: proppatch,
  LOCK: lock,
  UNLOCK: unlock,
};

const ALLOW = ['OPTIONS', ...Object.keys(METHODS)].join(', ');
const WRITE_CONDITIONS = ['if-match', 'if-none-match', 'if-unmodified-since'];
const ERROR_HEADERS: Readonly<Record<number, Readonly<Record<string, string>>>> = {
  401: { 'www-authenticate': 'Basic realm="Synod", charset="UTF-8"' },
  405: { allow: ALLOW },
  503: { 'retry-after': '1' },
};

export class WebdavDoor implements Door {
  readonly name = 'webdav';
  private readonly parts: DavParts;

  constructor(parts: DavParts) {
    this.parts = parts;
  }

  async answer(exchange: DoorExchange): Promise<void> {
    const { request } = exchange;
    // Node's parser lets only a few dozen methods pass.
    exchange.operation = exchange.method;
    if (request.method === 'OPTIONS')
      return exchange.send(200, { DAV: '1, 2', Allow: ALLOW, 'MS-Author-Via': 'DAV' });
    const visitor = await this.parts.admission.admit(request, claimOf(exchange));
    if (visitor === undefined)
      throw new DavError(
        401,
        "Sign in with a user's name and password, or with an access key's id and secret.",
      );
    exchange.user = visitor.user;
    const method = METHODS[exchange.method];
    if (method === undefined) throw new DavError(405, `The methods are ${ALLOW}.`);
    await exchange.firstTurn();
    const resource = await this.findVisible(visitor, exchange.url);
    await this.parts.tls.require(exchange, policyActionsOf(exchange.method, resource));
    await method({
      ...this.parts,
      files: exchange.paced(this.parts.files),
      exchange,
      visitor,
      resource,
      ...(await this.checkConditions(exchange, visitor, resource)),
    });
  }

  describe(exchange: DoorExchange): ReturnType<Door['describe']> {
    const [path, to] = [exchange.url, exchange.header('destination')].map(
      (url) => url && requestTarget(Buffer.from(url, 'latin1').toString())?.path,
    );
    return {
      action: exchange.method,
      target: { path, to },
      hasCredentials: claimOf(exchange).kind !== 'none',
    };
  }

  refuse(exchange: DoorExchange, thrown: unknown): void {
    const { status, message, condition } = davErrorOf(thrown);
    const fields = {
      ...(condition && { [`D:${condition}`]: '' }),
      'message xmlns="urn:synod"': legalInXml(message),
    };
    sendDocument(exchange, status, 'error', fields, ERROR_HEADERS[status]);
  }

  /** A user learns nothing about a name without a right to it, or to something below it. */
  private async findVisible(visitor: DoorVisitor, url: string): Promise<DavResource> {
    const names = namesOfUrl(url);
    const { place } = bareResource('file', names);
    if (names.length > 0 && !visitor.may('read', place) && !visitor.may('write', place))
      await visitor.require('see', bareResource('folder', names).place);
    return await findResource(this.parts.files, names);
  }

  private async checkConditions(
    exchange: DoorExchange,
    visitor: DoorVisitor,
    resource: DavResource,
  ): Promise<Pick<DavCall, 'manner' | 'targetOf'>> {
    /** The revisions of the files that conditions have looked at, by path. */
    const revisions = new Map<string, number>();
    const pin = (seen: DavResource): void => {
      if (seen.kind !== 'folder') revisions.set(hrefOf(seen), seen.file?.revision ?? 0);
    };
    const isDownload = METHODS[exchange.method] === get;
    if (!isDownload && WRITE_CONDITIONS.some((name) => exchange.header(name) !== undefined)) {
      const validators = exists(resource)
        ? {
            etag: resource.file?.etag ?? '*',
            modifiedMs: resource.modifiedMs,
            namedMs: resource.file?.namedMs,
            shownMs: shownTimeMs(resource),
          }
        : undefined;
      requireConditions(
        (name) => (WRITE_CONDITIONS.includes(name) ? exchange.header(name) : undefined),
        validators,
      );
      pin(resource);
    }
    const header = exchange.header('if');
    const lists = header === undefined ? [] : parseIfHeader(header);
    const subjects = await Promise.all(
      lists.map(async (list) => ({
        list,
        subject: list.url === undefined ? resource : await this.findVisible(visitor, list.url),
      })),
    );
    if (lists.length > 0 && !subjects.some(({ list, subject }) => listHolds(list, subject)))
      throw preconditionFailed();
    for (const { list, subject } of subjects)
      if (!revisions.has(hrefOf(subject)) && list.conditions.some(({ kind }) => kind === 'etag'))
        pin(subject);
    return {
      manner: { asMount: true, user: visitor.user, lockTokens: tokensIn(lists) },
      targetOf: (target) => ({
        bucket: target.place.bucket,
        key: target.place.key,
        ifRevision: revisions.get(hrefOf(target)),
      }),
    };
  }
}

function claimOf(exchange: DoorExchange): AccountClaim {
  const bytes = Buffer.from(
    /^Basic +(\S+)$/i.exec(exchange.header('authorization') ?? '')?.[1] ?? '',
    'base64',
  );
  // Older clients ignore the charset that they are asked for.
  const text = bytes.toString(isUtf8(bytes) ? 'utf8' : 'latin1');
  const colon = text.indexOf(':');
  return colon < 0
    ? { kind: 'none' }
    : {
        kind: 'password',
        name: text.slice(0, colon),
        password: text.slice(colon + 1),
        address: exchange.request.socket.remoteAddress,
      };
}
