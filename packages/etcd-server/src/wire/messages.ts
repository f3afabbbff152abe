// biome-ignore-all format: generated
/** Types of the services and messages. Generated; see proto/README.md. */
import type { Streaming, Unary } from './rpc.js';

/** Handlers for all methods of etcd's API. */
export interface EtcdServices {
  /** @internal */
  readonly Auth: {
    readonly AuthEnable: Unary<AuthEnableRequest, AuthEnableResponse>;
    readonly AuthDisable: Unary<AuthDisableRequest, AuthDisableResponse>;
    readonly Authenticate: Unary<AuthenticateRequest, AuthenticateResponse>;
    readonly UserAdd: Unary<AuthUserAddRequest, AuthUserAddResponse>;
    readonly UserGet: Unary<AuthUserGetRequest, AuthUserGetResponse>;
    readonly UserList: Unary<AuthUserListRequest, AuthUserListResponse>;
    readonly UserDelete: Unary<AuthUserDeleteRequest, AuthUserDeleteResponse>;
    readonly UserChangePassword: Unary<AuthUserChangePasswordRequest, AuthUserChangePasswordResponse>;
    readonly UserGrantRole: Unary<AuthUserGrantRoleRequest, AuthUserGrantRoleResponse>;
    readonly UserRevokeRole: Unary<AuthUserRevokeRoleRequest, AuthUserRevokeRoleResponse>;
    readonly RoleAdd: Unary<AuthRoleAddRequest, AuthRoleAddResponse>;
    readonly RoleGet: Unary<AuthRoleGetRequest, AuthRoleGetResponse>;
    readonly RoleList: Unary<AuthRoleListRequest, AuthRoleListResponse>;
    readonly RoleDelete: Unary<AuthRoleDeleteRequest, AuthRoleDeleteResponse>;
    readonly RoleGrantPermission: Unary<AuthRoleGrantPermissionRequest, AuthRoleGrantPermissionResponse>;
    readonly RoleRevokePermission: Unary<AuthRoleRevokePermissionRequest, AuthRoleRevokePermissionResponse>;
    readonly AuthStatus: Unary<AuthStatusRequest, AuthStatusResponse>;
  };
  /** @internal */
  readonly Cluster: {
    readonly MemberAdd: Unary<MemberAddRequest, MemberAddResponse>;
    readonly MemberRemove: Unary<MemberRemoveRequest, MemberRemoveResponse>;
    readonly MemberUpdate: Unary<MemberUpdateRequest, MemberUpdateResponse>;
    readonly MemberList: Unary<MemberListRequest, MemberListResponse>;
    readonly MemberPromote: Unary<MemberPromoteRequest, MemberPromoteResponse>;
  };
  /** @internal */
  readonly Election: {
    readonly Campaign: Unary<CampaignRequest, CampaignResponse>;
    readonly Proclaim: Unary<ProclaimRequest, ProclaimResponse>;
    readonly Leader: Unary<LeaderRequest, LeaderResponse>;
    readonly Observe: Streaming<LeaderRequest, LeaderResponse>;
    readonly Resign: Unary<ResignRequest, ResignResponse>;
  };
  /** @internal */
  readonly KV: {
    readonly Range: Unary<RangeRequest, RangeResponse>;
    readonly Put: Unary<PutRequest, PutResponse>;
    readonly DeleteRange: Unary<DeleteRangeRequest, DeleteRangeResponse>;
    readonly Txn: Unary<TxnRequest, TxnResponse>;
    readonly Compact: Unary<CompactionRequest, CompactionResponse>;
  };
  /** @internal */
  readonly Lease: {
    readonly LeaseGrant: Unary<LeaseGrantRequest, LeaseGrantResponse>;
    readonly LeaseRevoke: Unary<LeaseRevokeRequest, LeaseRevokeResponse>;
    readonly LeaseKeepAlive: Streaming<LeaseKeepAliveRequest, LeaseKeepAliveResponse>;
    readonly LeaseTimeToLive: Unary<LeaseTimeToLiveRequest, LeaseTimeToLiveResponse>;
    readonly LeaseLeases: Unary<LeaseLeasesRequest, LeaseLeasesResponse>;
  };
  /** @internal */
  readonly Lock: {
    readonly Lock: Unary<LockRequest, LockResponse>;
    readonly Unlock: Unary<UnlockRequest, UnlockResponse>;
  };
  /** @internal */
  readonly Maintenance: {
    readonly Alarm: Unary<AlarmRequest, AlarmResponse>;
    readonly Status: Unary<StatusRequest, StatusResponse>;
    readonly Defragment: Unary<DefragmentRequest, DefragmentResponse>;
    readonly Hash: Unary<HashRequest, HashResponse>;
    readonly HashKV: Unary<HashKVRequest, HashKVResponse>;
    readonly Snapshot: Streaming<SnapshotRequest, SnapshotResponse>;
    readonly MoveLeader: Unary<MoveLeaderRequest, MoveLeaderResponse>;
  };
  /** @internal */
  readonly Watch: {
    readonly Watch: Streaming<WatchRequest, WatchResponse>;
  };
}

/** Handlers for gRPC's standard services. */
export interface StandardServices {
  /** @internal */
  readonly Health: {
    readonly Check: Unary<HealthCheckRequest, HealthCheckResponse>;
    readonly Watch: Streaming<HealthCheckRequest, HealthCheckResponse>;
  };
  /** @internal */
  readonly ServerReflection: {
    readonly ServerReflectionInfo: Streaming<ServerReflectionRequest, ServerReflectionResponse>;
  };
}

/** The message `etcdserverpb.AuthEnableRequest`. */
export type AuthEnableRequest = Record<never, never>;

/** The message `etcdserverpb.AuthEnableResponse`. */
export interface AuthEnableResponse {
  readonly header?: ResponseHeader | undefined;
}

/** The message `etcdserverpb.AuthDisableRequest`. */
export type AuthDisableRequest = Record<never, never>;

/** The message `etcdserverpb.AuthDisableResponse`. */
export interface AuthDisableResponse {
  readonly header?: ResponseHeader | undefined;
}

/** The message `etcdserverpb.AuthenticateRequest`. */
export interface AuthenticateRequest {
  readonly name: string;
  readonly password: string;
}

/** The message `etcdserverpb.AuthenticateResponse`. */
export interface AuthenticateResponse {
  readonly header?: ResponseHeader | undefined;
  readonly token?: string | undefined;
}

/** The message `etcdserverpb.AuthUserAddRequest`. */
export interface AuthUserAddRequest {
  readonly name: string;
  readonly password: string;
  readonly options?: UserAddOptions | undefined;
  readonly hashedPassword: string;
}

/** The message `etcdserverpb.AuthUserAddResponse`. */
export interface AuthUserAddResponse {
  readonly header?: ResponseHeader | undefined;
}

/** The message `etcdserverpb.AuthUserGetRequest`. */
export interface AuthUserGetRequest {
  readonly name: string;
}

/** The message `etcdserverpb.AuthUserGetResponse`. */
export interface AuthUserGetResponse {
  readonly header?: ResponseHeader | undefined;
  readonly roles?: readonly string[] | undefined;
}

/** The message `etcdserverpb.AuthUserListRequest`. */
export type AuthUserListRequest = Record<never, never>;

/** The message `etcdserverpb.AuthUserListResponse`. */
export interface AuthUserListResponse {
  readonly header?: ResponseHeader | undefined;
  readonly users?: readonly string[] | undefined;
}

/** The message `etcdserverpb.AuthUserDeleteRequest`. */
export interface AuthUserDeleteRequest {
  readonly name: string;
}

/** The message `etcdserverpb.AuthUserDeleteResponse`. */
export interface AuthUserDeleteResponse {
  readonly header?: ResponseHeader | undefined;
}

/** The message `etcdserverpb.AuthUserChangePasswordRequest`. */
export interface AuthUserChangePasswordRequest {
  readonly name: string;
  readonly password: string;
  readonly hashedPassword: string;
}

/** The message `etcdserverpb.AuthUserChangePasswordResponse`. */
export interface AuthUserChangePasswordResponse {
  readonly header?: ResponseHeader | undefined;
}

/** The message `etcdserverpb.AuthUserGrantRoleRequest`. */
export interface AuthUserGrantRoleRequest {
  readonly user: string;
  readonly role: string;
}

/** The message `etcdserverpb.AuthUserGrantRoleResponse`. */
export interface AuthUserGrantRoleResponse {
  readonly header?: ResponseHeader | undefined;
}

/** The message `etcdserverpb.AuthUserRevokeRoleRequest`. */
export interface AuthUserRevokeRoleRequest {
  readonly name: string;
  readonly role: string;
}

/** The message `etcdserverpb.AuthUserRevokeRoleResponse`. */
export interface AuthUserRevokeRoleResponse {
  readonly header?: ResponseHeader | undefined;
}

/** The message `etcdserverpb.AuthRoleAddRequest`. */
export interface AuthRoleAddRequest {
  readonly name: string;
}

/** The message `etcdserverpb.AuthRoleAddResponse`. */
export interface AuthRoleAddResponse {
  readonly header?: ResponseHeader | undefined;
}

/** The message `etcdserverpb.AuthRoleGetRequest`. */
export interface AuthRoleGetRequest {
  readonly role: string;
}

/** The message `etcdserverpb.AuthRoleGetResponse`. */
export interface AuthRoleGetResponse {
  readonly header?: ResponseHeader | undefined;
  readonly perm?: readonly Permission[] | undefined;
}

/** The message `etcdserverpb.AuthRoleListRequest`. */
export type AuthRoleListRequest = Record<never, never>;

/** The message `etcdserverpb.AuthRoleListResponse`. */
export interface AuthRoleListResponse {
  readonly header?: ResponseHeader | undefined;
  readonly roles?: readonly string[] | undefined;
}

/** The message `etcdserverpb.AuthRoleDeleteRequest`. */
export interface AuthRoleDeleteRequest {
  readonly role: string;
}

/** The message `etcdserverpb.AuthRoleDeleteResponse`. */
export interface AuthRoleDeleteResponse {
  readonly header?: ResponseHeader | undefined;
}

/** The message `etcdserverpb.AuthRoleGrantPermissionRequest`. */
export interface AuthRoleGrantPermissionRequest {
  readonly name: string;
  readonly perm?: Permission | undefined;
}

/** The message `etcdserverpb.AuthRoleGrantPermissionResponse`. */
export interface AuthRoleGrantPermissionResponse {
  readonly header?: ResponseHeader | undefined;
}

/** The message `etcdserverpb.AuthRoleRevokePermissionRequest`. */
export interface AuthRoleRevokePermissionRequest {
  readonly role: string;
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

/** The message `etcdserverpb.AuthRoleRevokePermissionResponse`. */
export interface AuthRoleRevokePermissionResponse {
  readonly header?: ResponseHeader | undefined;
}

/** The message `etcdserverpb.AuthStatusRequest`. */
export type AuthStatusRequest = Record<never, never>;

/** The message `etcdserverpb.AuthStatusResponse`. */
export interface AuthStatusResponse {
  readonly header?: ResponseHeader | undefined;
  readonly enabled?: boolean | undefined;
  readonly authRevision?: number | undefined;
}

/** The message `etcdserverpb.MemberAddRequest`. */
export interface MemberAddRequest {
  readonly peerURLs: readonly string[];
  readonly isLearner: boolean;
}

/** The message `etcdserverpb.MemberAddResponse`. */
export interface MemberAddResponse {
  readonly header?: ResponseHeader | undefined;
  readonly member?: Member | undefined;
  readonly members?: readonly Member[] | undefined;
}

/** The message `etcdserverpb.Member`. */
export interface Member {
  readonly ID?: bigint | undefined;
  readonly name?: string | undefined;
  readonly peerURLs?: readonly string[] | undefined;
  readonly clientURLs?: readonly string[] | undefined;
  readonly isLearner?: boolean | undefined;
}

/** The message `etcdserverpb.MemberRemoveRequest`. */
export interface MemberRemoveRequest {
  readonly ID: bigint;
}

/** The message `etcdserverpb.MemberRemoveResponse`. */
export interface MemberRemoveResponse {
  readonly header?: ResponseHeader | undefined;
  readonly members?: readonly Member[] | undefined;
}

/** The message `etcdserverpb.MemberUpdateRequest`. */
export interface MemberUpdateRequest {
  readonly ID: bigint;
  readonly peerURLs: readonly string[];
}

/** The message `etcdserverpb.MemberUpdateResponse`. */
export interface MemberUpdateResponse {
  readonly header?: ResponseHeader | undefined;
  readonly members?: readonly Member[] | undefined;
}

/** The message `etcdserverpb.MemberListRequest`. */
export interface MemberListRequest {
  readonly linearizable: boolean;
}

/** The message `etcdserverpb.MemberListResponse`. */
export interface MemberListResponse {
  readonly header?: ResponseHeader | undefined;
  readonly members?: readonly Member[] | undefined;
}

/** The message `etcdserverpb.MemberPromoteRequest`. */
export interface MemberPromoteRequest {
  readonly ID: bigint;
}

/** The message `etcdserverpb.MemberPromoteResponse`. */
export interface MemberPromoteResponse {
  readonly header?: ResponseHeader | undefined;
  readonly members?: readonly Member[] | undefined;
}

/** The message `v3electionpb.CampaignRequest`. */
export interface CampaignRequest {
  readonly name: Uint8Array;
  readonly lease: bigint;
  readonly value: Uint8Array;
}

/** The message `v3electionpb.CampaignResponse`. */
export interface CampaignResponse {
  readonly header?: ResponseHeader | undefined;
  readonly leader?: LeaderKey | undefined;
}

/** The message `v3electionpb.LeaderKey`. */
export interface LeaderKey {
  readonly name: Uint8Array;
  readonly key: Uint8Array;
  readonly rev: number;
  readonly lease: bigint;
}

/** The message `v3electionpb.ProclaimRequest`. */
export interface ProclaimRequest {
  readonly leader?: LeaderKey | undefined;
  readonly value: Uint8Array;
}

/** The message `v3electionpb.ProclaimResponse`. */
export interface ProclaimResponse {
  readonly header?: ResponseHeader | undefined;
}

/** The message `v3electionpb.LeaderRequest`. */
export interface LeaderRequest {
  readonly name: Uint8Array;
}

/** The message `v3electionpb.LeaderResponse`. */
export interface LeaderResponse {
  readonly header?: ResponseHeader | undefined;
  readonly kv?: KeyValue | undefined;
}

/** The message `v3electionpb.ResignRequest`. */
export interface ResignRequest {
  readonly leader?: LeaderKey | undefined;
}

/** The message `v3electionpb.ResignResponse`. */
export interface ResignResponse {
  readonly header?: ResponseHeader | undefined;
}

/** The message `etcdserverpb.ResponseHeader`. */
export interface ResponseHeader {
  readonly clusterId?: bigint | undefined;
  readonly memberId?: bigint | undefined;
  readonly revision?: number | undefined;
  readonly raftTerm?: number | undefined;
}

/** The message `etcdserverpb.RangeRequest`. */
export interface RangeRequest {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
  readonly limit: number;
  readonly revision: number;
  /** 0 NONE, 1 ASCEND, 2 DESCEND. */
  readonly sortOrder: number;
  /** 0 KEY, 1 VERSION, 2 CREATE, 3 MOD, 4 VALUE. */
  readonly sortTarget: number;
  readonly serializable: boolean;
  readonly keysOnly: boolean;
  readonly countOnly: boolean;
  readonly minModRevision: number;
  readonly maxModRevision: number;
  readonly minCreateRevision: number;
  readonly maxCreateRevision: number;
}

/** The message `etcdserverpb.RangeResponse`. */
export interface RangeResponse {
  readonly header?: ResponseHeader | undefined;
  readonly kvs?: readonly KeyValue[] | undefined;
  readonly more?: boolean | undefined;
  readonly count?: number | undefined;
}

/** The message `etcdserverpb.PutRequest`. */
export interface PutRequest {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly lease: bigint;
  readonly prevKv: boolean;
  readonly ignoreValue: boolean;
  readonly ignoreLease: boolean;
}

/** The message `etcdserverpb.PutResponse`. */
export interface PutResponse {
  readonly header?: ResponseHeader | undefined;
  readonly prevKv?: KeyValue | undefined;
}

/** The message `etcdserverpb.DeleteRangeRequest`. */
export interface DeleteRangeRequest {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
  readonly prevKv: boolean;
}

/** The message `etcdserverpb.DeleteRangeResponse`. */
export interface DeleteRangeResponse {
  readonly header?: ResponseHeader | undefined;
  readonly deleted?: number | undefined;
  readonly prevKvs?: readonly KeyValue[] | undefined;
}

/** The message `etcdserverpb.TxnRequest`. */
export interface TxnRequest {
  readonly compare: readonly Compare[];
  readonly success: readonly RequestOp[];
  readonly failure: readonly RequestOp[];
}

/** The message `etcdserverpb.Compare`. */
export interface Compare {
  /** 0 EQUAL, 1 GREATER, 2 LESS, 3 NOT_EQUAL. */
  readonly result: number;
  /** 0 VERSION, 1 CREATE, 2 MOD, 3 VALUE, 4 LEASE. */
  readonly target: number;
  readonly key: Uint8Array;
  readonly version?: number | undefined;
  readonly createRevision?: number | undefined;
  readonly modRevision?: number | undefined;
  readonly value?: Uint8Array | undefined;
  readonly lease?: bigint | undefined;
  readonly rangeEnd: Uint8Array;
}

/** The message `etcdserverpb.RequestOp`. */
export interface RequestOp {
  readonly requestRange?: RangeRequest | undefined;
  readonly requestPut?: PutRequest | undefined;
  readonly requestDeleteRange?: DeleteRangeRequest | undefined;
  readonly requestTxn?: TxnRequest | undefined;
}

/** The message `etcdserverpb.TxnResponse`. */
export interface TxnResponse {
  readonly header?: ResponseHeader | undefined;
  readonly succeeded?: boolean | undefined;
  readonly responses?: readonly ResponseOp[] | undefined;
}

/** The message `etcdserverpb.ResponseOp`. */
export interface ResponseOp {
  readonly responseRange?: RangeResponse | undefined;
  readonly responsePut?: PutResponse | undefined;
  readonly responseDeleteRange?: DeleteRangeResponse | undefined;
  readonly responseTxn?: TxnResponse | undefined;
}

/** The message `etcdserverpb.CompactionRequest`. */
export interface CompactionRequest {
  readonly revision: number;
  readonly physical: boolean;
}

/** The message `etcdserverpb.CompactionResponse`. */
export interface CompactionResponse {
  readonly header?: ResponseHeader | undefined;
}

/** The message `etcdserverpb.LeaseGrantRequest`. */
export interface LeaseGrantRequest {
  readonly TTL: number;
  readonly ID: bigint;
}

/** The message `etcdserverpb.LeaseGrantResponse`. */
export interface LeaseGrantResponse {
  readonly header?: ResponseHeader | undefined;
  readonly ID?: bigint | undefined;
  readonly TTL?: number | undefined;
  readonly error?: string | undefined;
}

/** The message `etcdserverpb.LeaseRevokeRequest`. */
export interface LeaseRevokeRequest {
  readonly ID: bigint;
}

/** The message `etcdserverpb.LeaseRevokeResponse`. */
export interface LeaseRevokeResponse {
  readonly header?: ResponseHeader | undefined;
}

/** The message `etcdserverpb.LeaseKeepAliveRequest`. */
export interface LeaseKeepAliveRequest {
  readonly ID: bigint;
}

/** The message `etcdserverpb.LeaseKeepAliveResponse`. */
export interface LeaseKeepAliveResponse {
  readonly header?: ResponseHeader | undefined;
  readonly ID?: bigint | undefined;
  readonly TTL?: number | undefined;
}

/** The message `etcdserverpb.LeaseTimeToLiveRequest`. */
export interface LeaseTimeToLiveRequest {
  readonly ID: bigint;
  readonly keys: boolean;
}

/** The message `etcdserverpb.LeaseTimeToLiveResponse`. */
export interface LeaseTimeToLiveResponse {
  readonly header?: ResponseHeader | undefined;
  readonly ID?: bigint | undefined;
  readonly TTL?: number | undefined;
  readonly grantedTTL?: number | undefined;
  readonly keys?: readonly Uint8Array[] | undefined;
}

/** The message `etcdserverpb.LeaseLeasesRequest`. */
export type LeaseLeasesRequest = Record<never, never>;

/** The message `etcdserverpb.LeaseLeasesResponse`. */
export interface LeaseLeasesResponse {
  readonly header?: ResponseHeader | undefined;
  readonly leases?: readonly LeaseStatus[] | undefined;
}

/** The message `etcdserverpb.LeaseStatus`. */
export interface LeaseStatus {
  readonly ID?: bigint | undefined;
}

/** The message `v3lockpb.LockRequest`. */
export interface LockRequest {
  readonly name: Uint8Array;
  readonly lease: bigint;
}

/** The message `v3lockpb.LockResponse`. */
export interface LockResponse {
  readonly header?: ResponseHeader | undefined;
  readonly key?: Uint8Array | undefined;
}

/** The message `v3lockpb.UnlockRequest`. */
export interface UnlockRequest {
  readonly key: Uint8Array;
}

/** The message `v3lockpb.UnlockResponse`. */
export interface UnlockResponse {
  readonly header?: ResponseHeader | undefined;
}

/** The message `etcdserverpb.AlarmRequest`. */
export interface AlarmRequest {
  /** 0 GET, 1 ACTIVATE, 2 DEACTIVATE. */
  readonly action: number;
  readonly memberID: bigint;
  /** 0 NONE, 1 NOSPACE, 2 CORRUPT. */
  readonly alarm: number;
}

/** The message `etcdserverpb.AlarmResponse`. */
export interface AlarmResponse {
  readonly header?: ResponseHeader | undefined;
  readonly alarms?: readonly AlarmMember[] | undefined;
}

/** The message `etcdserverpb.AlarmMember`. */
export interface AlarmMember {
  readonly memberID?: bigint | undefined;
  /** 0 NONE, 1 NOSPACE, 2 CORRUPT. */
  readonly alarm?: number | undefined;
}

/** The message `etcdserverpb.StatusRequest`. */
export type StatusRequest = Record<never, never>;

/** The message `etcdserverpb.StatusResponse`. */
export interface StatusResponse {
  readonly header?: ResponseHeader | undefined;
  readonly version?: string | undefined;
  readonly dbSize?: number | undefined;
  readonly leader?: bigint | undefined;
  readonly raftIndex?: number | undefined;
  readonly raftTerm?: number | undefined;
  readonly raftAppliedIndex?: number | undefined;
  readonly errors?: readonly string[] | undefined;
  readonly dbSizeInUse?: number | undefined;
  readonly isLearner?: boolean | undefined;
}

/** The message `etcdserverpb.DefragmentRequest`. */
export type DefragmentRequest = Record<never, never>;

/** The message `etcdserverpb.DefragmentResponse`. */
export interface DefragmentResponse {
  readonly header?: ResponseHeader | undefined;
}

/** The message `etcdserverpb.HashRequest`. */
export type HashRequest = Record<never, never>;

/** The message `etcdserverpb.HashResponse`. */
export interface HashResponse {
  readonly header?: ResponseHeader | undefined;
  readonly hash?: number | undefined;
}

/** The message `etcdserverpb.HashKVRequest`. */
export interface HashKVRequest {
  readonly revision: number;
}

/** The message `etcdserverpb.HashKVResponse`. */
export interface HashKVResponse {
  readonly header?: ResponseHeader | undefined;
  readonly hash?: number | undefined;
  readonly compactRevision?: number | undefined;
}

/** The message `etcdserverpb.SnapshotRequest`. */
export type SnapshotRequest = Record<never, never>;

/** The message `etcdserverpb.SnapshotResponse`. */
export interface SnapshotResponse {
  readonly header?: ResponseHeader | undefined;
  readonly remainingBytes?: number | undefined;
  readonly blob?: Uint8Array | undefined;
}

/** The message `etcdserverpb.MoveLeaderRequest`. */
export interface MoveLeaderRequest {
  readonly targetID: bigint;
}

/** The message `etcdserverpb.MoveLeaderResponse`. */
export interface MoveLeaderResponse {
  readonly header?: ResponseHeader | undefined;
}

/** The message `mvccpb.KeyValue`. */
export interface KeyValue {
  readonly key?: Uint8Array | undefined;
  readonly createRevision?: number | undefined;
  readonly modRevision?: number | undefined;
  readonly version?: number | undefined;
  readonly value?: Uint8Array | undefined;
  readonly lease?: bigint | undefined;
}

/** The message `mvccpb.Event`. */
export interface Event {
  /** 0 PUT, 1 DELETE. */
  readonly type?: number | undefined;
  readonly kv?: KeyValue | undefined;
  readonly prevKv?: KeyValue | undefined;
}

/** The message `storage.StoredLease`. */
export interface StoredLease {
  readonly ID?: bigint | undefined;
  readonly TTL?: number | undefined;
}

/** The message `storage.WalRecord`. */
export interface WalRecord {
  readonly type?: number | undefined;
  readonly data?: Uint8Array | undefined;
}

/** The message `storage.WalState`. */
export interface WalState {
  readonly term?: number | undefined;
}

/** The message `storage.WalEntry`. */
export interface WalEntry {
  readonly type?: number | undefined;
  readonly data?: Uint8Array | undefined;
}

/** The message `storage.WalMemberChange`. */
export interface WalMemberChange {
  readonly memberId?: bigint | undefined;
  readonly context?: string | undefined;
}

/** The message `authpb.User`. */
export interface User {
  readonly name?: Uint8Array | undefined;
  readonly password?: Uint8Array | undefined;
  readonly roles?: readonly string[] | undefined;
  readonly options?: UserAddOptions | undefined;
}

/** The message `authpb.UserAddOptions`. */
export interface UserAddOptions {
  readonly noPassword: boolean;
}

/** The message `authpb.Role`. */
export interface Role {
  readonly name?: Uint8Array | undefined;
  readonly keyPermission?: readonly Permission[] | undefined;
}

/** The message `authpb.Permission`. */
export interface Permission {
  /** 0 READ, 1 WRITE, 2 READWRITE. */
  readonly permType: number;
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

/** The message `etcdserverpb.WatchRequest`. */
export interface WatchRequest {
  readonly createRequest?: WatchCreateRequest | undefined;
  readonly cancelRequest?: WatchCancelRequest | undefined;
  readonly progressRequest?: WatchProgressRequest | undefined;
}

/** The message `etcdserverpb.WatchCreateRequest`. */
export interface WatchCreateRequest {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
  readonly startRevision: number;
  readonly progressNotify: boolean;
  /** 0 NOPUT, 1 NODELETE. */
  readonly filters: readonly number[];
  readonly prevKv: boolean;
  readonly watchId: bigint;
  readonly fragment: boolean;
}

/** The message `etcdserverpb.WatchCancelRequest`. */
export interface WatchCancelRequest {
  readonly watchId: bigint;
}

/** The message `etcdserverpb.WatchProgressRequest`. */
export type WatchProgressRequest = Record<never, never>;

/** The message `etcdserverpb.WatchResponse`. */
export interface WatchResponse {
  readonly header?: ResponseHeader | undefined;
  readonly watchId?: bigint | undefined;
  readonly created?: boolean | undefined;
  readonly canceled?: boolean | undefined;
  readonly compactRevision?: number | undefined;
  readonly cancelReason?: string | undefined;
  readonly fragment?: boolean | undefined;
  readonly events?: readonly Event[] | undefined;
}

/** The message `descriptor.FileDescriptor`. */
export interface FileDescriptor {
  readonly name?: string | undefined;
  readonly package?: string | undefined;
  readonly dependency?: readonly string[] | undefined;
  readonly messageType?: readonly MessageDescriptor[] | undefined;
  readonly enumType?: readonly EnumDescriptor[] | undefined;
  readonly service?: readonly ServiceDescriptor[] | undefined;
  readonly syntax?: string | undefined;
}

/** The message `descriptor.MessageDescriptor`. */
export interface MessageDescriptor {
  readonly name?: string | undefined;
  readonly field?: readonly FieldDescriptor[] | undefined;
  readonly enumType?: readonly EnumDescriptor[] | undefined;
  readonly oneofDecl?: readonly OneofDescriptor[] | undefined;
}

/** The message `descriptor.FieldDescriptor`. */
export interface FieldDescriptor {
  readonly name?: string | undefined;
  readonly number?: number | undefined;
  readonly label?: number | undefined;
  readonly type?: number | undefined;
  readonly typeName?: string | undefined;
  readonly oneofIndex?: number | undefined;
  readonly jsonName?: string | undefined;
}

/** The message `descriptor.OneofDescriptor`. */
export interface OneofDescriptor {
  readonly name?: string | undefined;
}

/** The message `descriptor.EnumDescriptor`. */
export interface EnumDescriptor {
  readonly name?: string | undefined;
  readonly value?: readonly EnumValueDescriptor[] | undefined;
}

/** The message `descriptor.EnumValueDescriptor`. */
export interface EnumValueDescriptor {
  readonly name?: string | undefined;
  readonly number?: number | undefined;
}

/** The message `descriptor.ServiceDescriptor`. */
export interface ServiceDescriptor {
  readonly name?: string | undefined;
  readonly method?: readonly MethodDescriptor[] | undefined;
}

/** The message `descriptor.MethodDescriptor`. */
export interface MethodDescriptor {
  readonly name?: string | undefined;
  readonly inputType?: string | undefined;
  readonly outputType?: string | undefined;
  readonly clientStreaming?: boolean | undefined;
  readonly serverStreaming?: boolean | undefined;
}

/** The message `grpc.health.v1.HealthCheckRequest`. */
export interface HealthCheckRequest {
  readonly service: string;
}

/** The message `grpc.health.v1.HealthCheckResponse`. */
export interface HealthCheckResponse {
  /** 0 UNKNOWN, 1 SERVING, 2 NOT_SERVING, 3 SERVICE_UNKNOWN. */
  readonly status?: number | undefined;
}

/** The message `grpc.reflection.v1.ServerReflectionRequest`. */
export interface ServerReflectionRequest {
  readonly host: string;
  readonly fileByFilename?: string | undefined;
  readonly fileContainingSymbol?: string | undefined;
  readonly listServices?: string | undefined;
}

/** The message `grpc.reflection.v1.ServerReflectionResponse`. */
export interface ServerReflectionResponse {
  readonly validHost?: string | undefined;
  readonly originalRequest?: ServerReflectionRequest | undefined;
  readonly fileDescriptorResponse?: FileDescriptorResponse | undefined;
  readonly listServicesResponse?: ListServiceResponse | undefined;
  readonly errorResponse?: ErrorResponse | undefined;
}

/** The message `grpc.reflection.v1.FileDescriptorResponse`. */
export interface FileDescriptorResponse {
  readonly fileDescriptorProto?: readonly Uint8Array[] | undefined;
}

/** The message `grpc.reflection.v1.ListServiceResponse`. */
export interface ListServiceResponse {
  readonly service?: readonly ServiceResponse[] | undefined;
}

/** The message `grpc.reflection.v1.ServiceResponse`. */
export interface ServiceResponse {
  readonly name?: string | undefined;
}

/** The message `grpc.reflection.v1.ErrorResponse`. */
export interface ErrorResponse {
  readonly errorCode?: number | undefined;
  readonly errorMessage?: string | undefined;
}

/** All messages by name. */
export interface Messages {
  AuthEnableRequest: AuthEnableRequest;
  AuthEnableResponse: AuthEnableResponse;
  AuthDisableRequest: AuthDisableRequest;
  AuthDisableResponse: AuthDisableResponse;
  AuthenticateRequest: AuthenticateRequest;
  AuthenticateResponse: AuthenticateResponse;
  AuthUserAddRequest: AuthUserAddRequest;
  AuthUserAddResponse: AuthUserAddResponse;
  AuthUserGetRequest: AuthUserGetRequest;
  AuthUserGetResponse: AuthUserGetResponse;
  AuthUserListRequest: AuthUserListRequest;
  AuthUserListResponse: AuthUserListResponse;
  AuthUserDeleteRequest: AuthUserDeleteRequest;
  AuthUserDeleteResponse: AuthUserDeleteResponse;
  AuthUserChangePasswordRequest: AuthUserChangePasswordRequest;
  AuthUserChangePasswordResponse: AuthUserChangePasswordResponse;
  AuthUserGrantRoleRequest: AuthUserGrantRoleRequest;
  AuthUserGrantRoleResponse: AuthUserGrantRoleResponse;
  AuthUserRevokeRoleRequest: AuthUserRevokeRoleRequest;
  AuthUserRevokeRoleResponse: AuthUserRevokeRoleResponse;
  AuthRoleAddRequest: AuthRoleAddRequest;
  AuthRoleAddResponse: AuthRoleAddResponse;
  AuthRoleGetRequest: AuthRoleGetRequest;
  AuthRoleGetResponse: AuthRoleGetResponse;
  AuthRoleListRequest: AuthRoleListRequest;
  AuthRoleListResponse: AuthRoleListResponse;
  AuthRoleDeleteRequest: AuthRoleDeleteRequest;
  AuthRoleDeleteResponse: AuthRoleDeleteResponse;
  AuthRoleGrantPermissionRequest: AuthRoleGrantPermissionRequest;
  AuthRoleGrantPermissionResponse: AuthRoleGrantPermissionResponse;
  AuthRoleRevokePermissionRequest: AuthRoleRevokePermissionRequest;
  AuthRoleRevokePermissionResponse: AuthRoleRevokePermissionResponse;
  AuthStatusRequest: AuthStatusRequest;
  AuthStatusResponse: AuthStatusResponse;
  MemberAddRequest: MemberAddRequest;
  MemberAddResponse: MemberAddResponse;
  Member: Member;
  MemberRemoveRequest: MemberRemoveRequest;
  MemberRemoveResponse: MemberRemoveResponse;
  MemberUpdateRequest: MemberUpdateRequest;
  MemberUpdateResponse: MemberUpdateResponse;
  MemberListRequest: MemberListRequest;
  MemberListResponse: MemberListResponse;
  MemberPromoteRequest: MemberPromoteRequest;
  MemberPromoteResponse: MemberPromoteResponse;
  CampaignRequest: CampaignRequest;
  CampaignResponse: CampaignResponse;
  LeaderKey: LeaderKey;
  ProclaimRequest: ProclaimRequest;
  ProclaimResponse: ProclaimResponse;
  LeaderRequest: LeaderRequest;
  LeaderResponse: LeaderResponse;
  ResignRequest: ResignRequest;
  ResignResponse: ResignResponse;
  ResponseHeader: ResponseHeader;
  RangeRequest: RangeRequest;
  RangeResponse: RangeResponse;
  PutRequest: PutRequest;
  PutResponse: PutResponse;
  DeleteRangeRequest: DeleteRangeRequest;
  DeleteRangeResponse: DeleteRangeResponse;
  TxnRequest: TxnRequest;
  Compare: Compare;
  RequestOp: RequestOp;
  TxnResponse: TxnResponse;
  ResponseOp: ResponseOp;
  CompactionRequest: CompactionRequest;
  CompactionResponse: CompactionResponse;
  LeaseGrantRequest: LeaseGrantRequest;
  LeaseGrantResponse: LeaseGrantResponse;
  LeaseRevokeRequest: LeaseRevokeRequest;
  LeaseRevokeResponse: LeaseRevokeResponse;
  LeaseKeepAliveRequest: LeaseKeepAliveRequest;
  LeaseKeepAliveResponse: LeaseKeepAliveResponse;
  LeaseTimeToLiveRequest: LeaseTimeToLiveRequest;
  LeaseTimeToLiveResponse: LeaseTimeToLiveResponse;
  LeaseLeasesRequest: LeaseLeasesRequest;
  LeaseLeasesResponse: LeaseLeasesResponse;
  LeaseStatus: LeaseStatus;
  LockRequest: LockRequest;
  LockResponse: LockResponse;
  UnlockRequest: UnlockRequest;
  UnlockResponse: UnlockResponse;
  AlarmRequest: AlarmRequest;
  AlarmResponse: AlarmResponse;
  AlarmMember: AlarmMember;
  StatusRequest: StatusRequest;
  StatusResponse: StatusResponse;
  DefragmentRequest: DefragmentRequest;
  DefragmentResponse: DefragmentResponse;
  HashRequest: HashRequest;
  HashResponse: HashResponse;
  HashKVRequest: HashKVRequest;
  HashKVResponse: HashKVResponse;
  SnapshotRequest: SnapshotRequest;
  SnapshotResponse: SnapshotResponse;
  MoveLeaderRequest: MoveLeaderRequest;
  MoveLeaderResponse: MoveLeaderResponse;
  KeyValue: KeyValue;
  Event: Event;
  StoredLease: StoredLease;
  WalRecord: WalRecord;
  WalState: WalState;
  WalEntry: WalEntry;
  WalMemberChange: WalMemberChange;
  User: User;
  UserAddOptions: UserAddOptions;
  Role: Role;
  Permission: Permission;
  WatchRequest: WatchRequest;
  WatchCreateRequest: WatchCreateRequest;
  WatchCancelRequest: WatchCancelRequest;
  WatchProgressRequest: WatchProgressRequest;
  WatchResponse: WatchResponse;
  FileDescriptor: FileDescriptor;
  MessageDescriptor: MessageDescriptor;
  FieldDescriptor: FieldDescriptor;
  OneofDescriptor: OneofDescriptor;
  EnumDescriptor: EnumDescriptor;
  EnumValueDescriptor: EnumValueDescriptor;
  ServiceDescriptor: ServiceDescriptor;
  MethodDescriptor: MethodDescriptor;
  HealthCheckRequest: HealthCheckRequest;
  HealthCheckResponse: HealthCheckResponse;
  ServerReflectionRequest: ServerReflectionRequest;
  ServerReflectionResponse: ServerReflectionResponse;
  FileDescriptorResponse: FileDescriptorResponse;
  ListServiceResponse: ListServiceResponse;
  ServiceResponse: ServiceResponse;
  ErrorResponse: ErrorResponse;
}
