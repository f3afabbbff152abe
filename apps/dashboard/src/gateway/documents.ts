/** Types of the gateway's JSON documents. The gateway serves this page, so both always come from the same build. */
export type { ExplainDocument, Finding, Question } from '@synod/telemetry';
export type {
  ActiveFault,
  ChangeDocument,
  ChangesDocument,
  ClusterDocument,
  ErrorDocument,
  EventDocument,
  Fault,
  HistoryDocument,
  KeyName,
  KeyValueDocument,
  LeasesDocument,
  LogDocument,
  LogEntryDocument,
  MemberDocument,
  MembersDocument,
  NodeViewDocument,
  RangeDocument,
  ReadDocument,
  SampleDocument,
} from '../../../cluster/src/rest/rest-documents.js';
