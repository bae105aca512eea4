/** The toy in a running member. Its port has no users, so it fails while authentication is on. */

import { type Caller, key, putCommand } from '@synod/coordination';
import { keyspaceModule } from '@synod/coordination/keyspace/keyspace-module.ts';
import { keyQuery } from '@synod/coordination/recipes/ownership.ts';
import { STATUS } from '@synod/network/grpc/status.ts';
import { sendText } from '@synod/network/http1/text-answers.ts';
import type { RunningCapability } from '../../src/host/contract/capability.ts';
import { type HealthFinding, warning } from '../../src/host/health.ts';
import type { Host } from '../../src/host/host.ts';
import { OwnCallError } from '../../src/host/own-calls.ts';
import { submit } from '../../src/host/service-calls.ts';
import { TOY_CALLS } from './commands.ts';

const GREETING = key('toy/greeting');

export class Toy implements RunningCapability {
  private readonly host: Host;
  private readonly urls: readonly string[];

  constructor(host: Host, urls: readonly string[]) {
    this.host = host;
    this.urls = urls;
    host.calls.serve(TOY_CALLS, () => ({ greet: ({ text }, { caller }) => this.greet(text, caller) }));
  }

  listen(): Promise<void> {
    return this.host.listeners.http('toy', this.urls, async (_, response) => {
      await this.host.serving;
      const greeting = await this.greeting();
      sendText(response, greeting === undefined ? 503 : 200, `${greeting ?? 'no greeting'}\n`);
    });
  }

  async health(): Promise<HealthFinding[]> {
    if ((await this.greeting()) !== undefined) return [];
    return [warning('the toy has no greeting', 'Run `synod toy greet`.')];
  }

  stop(): void {}

  private async greet(text: string, caller: Caller | undefined): Promise<object> {
    const { kind } = await submit(
      this.host.service,
      keyspaceModule,
      putCommand(GREETING, Buffer.from(text)),
      caller,
    );
    if (kind !== 'put') throw new OwnCallError(STATUS.unavailable, 'see `synod endpoint status`');
    return {};
  }

  private greeting(): Promise<string | undefined> {
    return new Promise((resolve) =>
      this.host.service.range(keyQuery(GREETING), true, {
        complete(result) {
          const value = result.kind === 'range' ? result.records[0]?.value : undefined;
          resolve(value && Buffer.from(value).toString());
        },
      }),
    );
  }
}
