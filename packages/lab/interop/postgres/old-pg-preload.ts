/**
 * Lets node-postgres 4.5.7 run its own tests, which later releases on npm leave out. It is older than SCRAM and than
 * today's Node. Load this with `--import`, in the package's directory.
 */
import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import type { Socket } from 'node:net';
import {
  AUTHENTICATION,
  counted,
  message,
  REQUEST,
} from '../../../server/src/capabilities/postgres/wire/messages.ts';
import {
  passwordSecret,
  SCRAM_MECHANISM,
  ScramLogin,
} from '../../../server/src/capabilities/postgres/wire/scram.ts';

interface OldConnection {
  readonly stream: Socket;
  login?: ScramLogin;
}

const { PGHOST, PGPORT, PGPASSWORD } = process.env;
const require = createRequire(`${process.cwd()}/`);
const { prototype } = require('./lib/connection.js');
const { connect } = prototype;

prototype.connect = function (this: OldConnection, port: number, host: string): void {
  assert.equal(`${host}:${port}`, `${PGHOST}:${PGPORT}`, 'tests connect only to the cluster');
  // The driver takes a new socket for a connected one.
  this.stream.connect(port, host);
  connect.call(this, port, host);
};

prototype.parseR = function (this: OldConnection, body: Buffer): { name: string } {
  const step = body.readInt32BE();
  const text = body.toString('utf8', 4);
  this.login ??= new ScramLogin();
  if (step === AUTHENTICATION.sasl && this.stream.writable)
    this.stream.write(message(REQUEST.password, SCRAM_MECHANISM, counted(this.login.first)));
  else if (step === AUTHENTICATION.saslContinue)
    this.stream.write(
      message(REQUEST.password, Buffer.from(this.login.final(text, passwordSecret(PGPASSWORD!)))),
    );
  else if (step === AUTHENTICATION.saslFinal) this.login.verify(text);
  return { name: step === AUTHENTICATION.ok ? 'authenticationOk' : 'scram' };
};

// The tests expect three numbers in PostgreSQL's version.
const semver = require('semver');
const { gte } = semver;
semver.gte = (version: string, least: string): boolean => gte(version.replace(/^\d+\.\d+$/, '$&.0'), least);
