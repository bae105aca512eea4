/** The results that commands can print, by kind: a response, and what the output formats need besides. */
import type {
  AlarmResponse,
  AuthStatusResponse,
  DeleteRangeResponse,
  DowngradeResponse,
  HashKvResponse,
  HeaderOnly,
  LeaseGrantResponse,
  LeaseKeepAliveResponse,
  LeaseLeasesResponse,
  LeaseTimeToLiveResponse,
  Member,
  MemberAddResponse,
  MemberListResponse,
  PutResponse,
  RangeResponse,
  ResponseHeader,
  RoleGetResponse,
  RoleListResponse,
  StatusResponse,
  TransactionResponse,
  UserGetResponse,
  UserListResponse,
  WatchResponse,
} from '@synod/client/etcd-messages.ts';

export interface EndpointHealth {
  readonly endpoint: string;
  readonly tookMs: number;
  /** '' if the endpoint is healthy. */
  readonly error: string;
}

/** Field names are etcdctl's. */
export interface SnapshotFacts {
  readonly hash: number;
  readonly revision: number;
  readonly totalKey: number;
  readonly totalSize: number;
  /** The version of the file's format. */
  readonly version: string;
}

export interface Results {
  readonly range: { readonly response: RangeResponse; readonly form: 'whole' | 'values' | 'keys' | 'count' };
  readonly put: PutResponse;
  readonly deleteRange: DeleteRangeResponse;
  readonly transaction: TransactionResponse;
  readonly watch: WatchResponse;
  readonly leaseGrant: LeaseGrantResponse;
  readonly leaseRevoke: { readonly lease: string; readonly response: HeaderOnly };
  readonly leaseKeepAlive: LeaseKeepAliveResponse;
  readonly leaseTimeToLive: { readonly response: LeaseTimeToLiveResponse; readonly withKeys: boolean };
  readonly leases: LeaseLeasesResponse;
  readonly memberList: MemberListResponse;
  readonly memberAdd: { readonly response: MemberAddResponse; readonly member: Member };
  readonly memberChange: {
    readonly verb: 'removed from' | 'updated in' | 'promoted in';
    readonly member: string;
    readonly response: MemberListResponse;
  };
  readonly endpointHealth: readonly EndpointHealth[];
  readonly endpointStatus: readonly { readonly endpoint: string; readonly response: StatusResponse }[];
  readonly endpointHash: readonly { readonly endpoint: string; readonly response: HashKvResponse }[];
  readonly alarm: AlarmResponse;
  readonly downgrade: {
    readonly action: 'validate' | 'enable' | 'cancel';
    readonly response: DowngradeResponse;
  };
  readonly moveLeader: { readonly from: string; readonly to: string; readonly response: HeaderOnly };
  readonly snapshotStatus: SnapshotFacts;
  readonly authStatus: AuthStatusResponse;
  readonly roleGet: { readonly role: string; readonly response: RoleGetResponse };
  readonly roleList: RoleListResponse;
  readonly userGet: { readonly user: string; readonly response: UserGetResponse };
  readonly userList: UserListResponse;
  /** A change whose response holds no data. */
  readonly done: { readonly text: string; readonly response: HeaderOnly };
}

/** An output format. Returns bytes as a string with one character per byte. A kind without an entry is not supported. */
export type Writer = {
  readonly [Kind in keyof Results]?: (result: Results[Kind], options: WriterOptions) => string;
};
export interface WriterOptions {
  readonly isHex: boolean;
}

/** A format that supports every kind. */
export type WholeWriter = Required<Writer>;

/** Encodes text as UTF-8, one character per byte. */
export function utf8(text: string): string {
  return Buffer.from(text, 'utf8').toString('latin1');
}

/** Removes leading zeros from an ID, as etcd does. */
export function hexId(id: string): string {
  return id.replace(/^0+(?=.)/, '') || '0';
}

export const NO_HEADER: ResponseHeader = {
  cluster_id: '0000000000000000',
  member_id: '0000000000000000',
  revision: 0,
  raft_term: 0,
};
