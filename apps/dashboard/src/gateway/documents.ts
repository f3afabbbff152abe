/** Types of the gateway's JSON documents. The gateway serves this page, so both always come from the same build. */
export type * from '@synod/telemetry';
export type * from '../../../cluster/src/api/rest-documents.js';
