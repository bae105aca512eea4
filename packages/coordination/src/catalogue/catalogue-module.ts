/** The catalogue as a module of the state, and its commands as bytes in the log. */

import { type ByteReader, type ByteWriter, MalformedBytes, unreachable } from '@synod/consensus';
import {
  COUNT,
  type FieldCodec,
  FLAG,
  fieldsOf,
  listOf,
  oneOf,
  optional,
} from '@synod/consensus/bytes/fields.ts';
import { authModule } from '../auth/auth-module.ts';
import { membersModule } from '../members/members-module.ts';
import { observersModule } from '../observers/observers-module.ts';
import { sessionsModule } from '../sessions/sessions-module.ts';
import { TEXT } from '../state/field-codec.ts';
import type { StateModule } from '../state/state-module.ts';
import { versionsModule } from '../versions/versions-module.ts';
import { AGENTS_SINCE } from './agent-nodes.ts';
import { Catalogue } from './catalogue.ts';
import type {
  CatalogueCommand,
  CatalogueEvent,
  CatalogueOperation,
  CatalogueResult,
  CatalogueStep,
  CheckAtIndex,
  CheckReport,
  RecordName,
} from './catalogue-commands.ts';
import { CHECK, CHECK_STATUS, NODE, SERVICE } from './catalogue-records.ts';
import { CATALOGUE_TABLE, catalogueRowOfNewCluster } from './catalogue-rows.ts';
import { superviseChecks } from './check-supervision.ts';

/** Part of every log: a number keeps its meaning. */
const TAG = {
  change: 128,
  report: 129,
  assign: 130,
  expire: 131,
  reap: 132,
  announce: 133,
} as const satisfies Readonly<Record<CatalogueCommand['kind'], number>>;

/** The space that a row takes besides its record. */
const ROW_BYTES = 64;

export const catalogueModule: StateModule<CatalogueCommand, CatalogueResult, Catalogue> = {
  name: 'catalogue',
  tables: [{ number: CATALOGUE_TABLE, inNewCluster: catalogueRowOfNewCluster }],
  tags: Object.values(TAG),
  since: 2,
  revisedIn: AGENTS_SINCE,
  write: writeCommand,
  read: readCommand,
  // Results of checks go through while the store is full, or clients would be sent to dead services.
  spaceOf: (command) => (command.kind === 'change' ? spaceOfSteps(command.steps) : 0),
  changesKeys: () => false,
  open: ({ backend, state }) =>
    new Catalogue(backend, {
      auth: state(authModule),
      cluster: state(versionsModule),
      members: state(membersModule),
      observers: state(observersModule),
      sessions: state(sessionsModule),
    }),
  lead: superviseChecks,
};

export function spaceOfSteps(steps: readonly CatalogueStep[]): number {
  return steps.filter(({ kind }) => kind.startsWith('set') || kind === 'ensureNode').length * ROW_BYTES;
}

type StepKind = CatalogueStep['kind'];
type StepFields<Kind extends StepKind> = Omit<Extract<CatalogueStep, { kind: Kind }>, 'kind'>;

const INDEX = optional(COUNT);
const OPTIONAL_FLAG = optional(FLAG);

/** By their numbers in the log: only append. */
const STEPS: { readonly [Kind in StepKind]: FieldCodec<StepFields<Kind>> } = {
  setNode: fieldsOf<StepFields<'setNode'>>({ node: NODE, index: INDEX }),
  ensureNode: fieldsOf<StepFields<'ensureNode'>>({ node: NODE }),
  setService: fieldsOf<StepFields<'setService'>>({ service: SERVICE, index: INDEX }),
  setCheck: fieldsOf<StepFields<'setCheck'>>({ check: CHECK, index: INDEX, keepsStatus: OPTIONAL_FLAG }),
  removeNode: fieldsOf<StepFields<'removeNode'>>({ node: TEXT, index: INDEX }),
  releaseNode: fieldsOf<StepFields<'releaseNode'>>({ node: TEXT }),
  removeService: fieldsOf<StepFields<'removeService'>>({ node: TEXT, id: TEXT, index: INDEX }),
  removeCheck: fieldsOf<StepFields<'removeCheck'>>({ node: TEXT, id: TEXT, index: INDEX }),
  keepChecks: fieldsOf<StepFields<'keepChecks'>>({ node: TEXT, serviceId: TEXT, ids: listOf(TEXT) }),
};
const STEP_KINDS = Object.keys(STEPS) as readonly StepKind[];

const STEP: FieldCodec<CatalogueStep> = {
  write(writer, step) {
    writer.u8(STEP_KINDS.indexOf(step.kind));
    (STEPS[step.kind] as FieldCodec<unknown>).write(writer, step);
  },
  read(reader) {
    const number = reader.u8();
    const kind = STEP_KINDS[number];
    if (kind === undefined) throw new MalformedBytes(`a change of the catalogue numbered ${number}`);
    return { kind, ...(STEPS[kind] as FieldCodec<object>).read(reader) } as CatalogueStep;
  },
};

/** The catalogue's part of a batch. */
export const CATALOGUE_OPERATIONS: FieldCodec<readonly CatalogueOperation[]> = listOf(
  fieldsOf<CatalogueOperation>({
    step: optional(STEP),
    read: optional(fieldsOf<RecordName>({ kind: oneOf('node', 'service', 'check'), node: TEXT, id: TEXT })),
  }),
);

const REPORTS = listOf(fieldsOf<CheckReport>({ node: TEXT, id: TEXT, status: CHECK_STATUS, output: TEXT }));
const CHECKS_AT_INDEX = listOf(fieldsOf<CheckAtIndex>({ node: TEXT, id: TEXT, index: COUNT }));
const STEPS_OF_CHANGE = listOf(STEP);
const MEMBERS = listOf(TEXT);
const EVENT = fieldsOf<CatalogueEvent>({
  seed: TEXT,
  name: TEXT,
  payload: TEXT,
  nodeFilter: TEXT,
  serviceFilter: TEXT,
  tagFilter: TEXT,
});

function writeCommand(writer: ByteWriter, command: CatalogueCommand): void {
  writer.u8(TAG[command.kind]);
  switch (command.kind) {
    case 'change':
      STEPS_OF_CHANGE.write(writer, command.steps);
      return;
    case 'report':
      writer.varint(command.assignment);
      REPORTS.write(writer, command.reports);
      return;
    case 'assign':
      writer.varint(command.epoch);
      MEMBERS.write(writer, command.silent);
      return;
    case 'expire':
    case 'reap':
      writer.varint(command.epoch);
      CHECKS_AT_INDEX.write(writer, command.checks);
      return;
    case 'announce':
      EVENT.write(writer, command.event);
      return;
    default:
      unreachable(command);
  }
}

function readCommand(reader: ByteReader, tag: number): CatalogueCommand {
  const module = 'catalogue';
  switch (tag) {
    case TAG.change:
      return { module, kind: 'change', steps: STEPS_OF_CHANGE.read(reader) };
    case TAG.report:
      return { module, kind: 'report', assignment: reader.varint(), reports: REPORTS.read(reader) };
    case TAG.assign:
      return { module, kind: 'assign', epoch: reader.varint(), silent: MEMBERS.read(reader) };
    case TAG.expire:
      return { module, kind: 'expire', epoch: reader.varint(), checks: CHECKS_AT_INDEX.read(reader) };
    case TAG.reap:
      return { module, kind: 'reap', epoch: reader.varint(), checks: CHECKS_AT_INDEX.read(reader) };
    case TAG.announce:
      return { module, kind: 'announce', event: EVENT.read(reader) };
    default:
      throw new MalformedBytes(`a command numbered ${tag}`);
  }
}
