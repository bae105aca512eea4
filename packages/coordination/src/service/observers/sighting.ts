/** What observers say about themselves, and what the leader answers. These bytes are part of the peer protocol. */

import { COUNT, FLAG, fieldsOf, LATIN1, listOf, oneOf } from '@synod/consensus/bytes/fields.ts';
import { ENROLMENT } from '../../observers/observers-module.ts';
import { rowOf, TEXT } from '../../state/field-codec.ts';

export interface ObserverSighting {
  readonly id: string;
  /** The id of a member or an observer. */
  readonly parent: string;
  /** 1: its parent is a member. */
  readonly level: number;
  /** Committed entries that it knows of, and has not applied. */
  readonly lag: number;
  /** False: it serves only stale reads. */
  readonly hasLeader: boolean;
  /** The latest cluster version that it understands. */
  readonly version: number;
  /** What its owner finds wrong with it, in the owner's own form. Usually empty. */
  readonly trouble: string;
}

/** Each parent passes on once a round what it has heard. */
export const ROUND_MS = 1_000;

/** What the leader knows. */
export interface ObserverPresence {
  /** Also of observers that are still catching up, and are not enrolled. */
  readonly sightings: readonly ObserverSighting[];
  /** Ids of enrolled ones that have had time to report, and have not. */
  readonly absent: readonly string[];
}

const SIGHTING_LIST = listOf(
  fieldsOf<ObserverSighting>({
    id: LATIN1,
    parent: LATIN1,
    level: COUNT,
    lag: COUNT,
    hasLeader: FLAG,
    version: COUNT,
    trouble: TEXT,
  }),
);
export const SIGHTINGS = rowOf(1, SIGHTING_LIST);
export const PRESENCE = rowOf(
  1,
  fieldsOf<ObserverPresence>({ sightings: SIGHTING_LIST, absent: listOf(LATIN1) }),
);

export const ENROL_REQUEST = rowOf(1, ENROLMENT);
export const ENROL_ANSWER = rowOf(1, oneOf('done', 'again', 'nameTaken'));
