/** `recovery.json` in the data directory: whom a recovery has declared lost, and what this member must still do about it. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Entry } from '@synod/consensus';
import type { GroupRecord } from '@synod/coordination';
import { writeWhole } from '@synod/network/files/durable-files.ts';

export interface RecoveryFacts {
  /** The ids of members that this one refuses for good (RC3). Only grows. */
  readonly lost: readonly string[];
  /** Carried out and cleared at the next start, before any replica opens (RC5). */
  readonly orders: readonly ForceOrder[];
  /** Set with the order for group 0. Once its log is applied, all other members are added to `lost`. */
  readonly survivors?: readonly string[] | undefined;
}

/** Makes this member the only one of a group. */
export interface ForceOrder {
  readonly group: GroupIdentity;
  /** The two fields of `OtherSurvivors`. */
  readonly epoch: number;
  readonly entries: readonly TextEntry[];
}

/** The name of group 0 is empty. */
export type GroupIdentity = Pick<GroupRecord, 'name' | 'number' | 'founders'>;

/** With its payload in Base64. */
export type TextEntry = Omit<Entry, 'payload'> & { readonly payload: string };

const FILE_NAME = 'recovery.json';
const VERSION = 1;

export class RecoveryFile {
  private readonly path: string;
  private current: RecoveryFacts = { lost: [], orders: [] };

  /** @throws Error if the file cannot be read */
  constructor(dataDirectory: string) {
    this.path = join(dataDirectory, FILE_NAME);
    if (!existsSync(this.path)) return;
    try {
      const { version, ...facts } = JSON.parse(readFileSync(this.path, 'utf8'));
      if (version !== VERSION)
        throw new Error(`it has version ${version}, and this release reads ${VERSION}`);
      this.current = facts;
    } catch (cause) {
      throw new Error(`${this.path} cannot be read: ${(cause as Error).message}`, { cause });
    }
  }

  get facts(): RecoveryFacts {
    return this.current;
  }

  isLost(member: string): boolean {
    return this.current.lost.includes(member);
  }

  /** Adds to `lost`, and replaces the other fields. Durable when it returns. @throws Error of the file system */
  update({ lost = [], ...changed }: Partial<RecoveryFacts>): void {
    const facts = { ...this.current, ...changed, lost: [...new Set([...this.current.lost, ...lost])] };
    writeWhole(this.path, `${JSON.stringify({ version: VERSION, ...facts })}\n`);
    this.current = facts;
  }
}
