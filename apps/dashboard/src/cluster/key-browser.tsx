/** Dialogs that show what the store contains: keys, their history and changes, leases, jobs and locks. */

import type {
  ChangeDocument,
  ChangesDocument,
  HistoryDocument,
  KeyName,
  KeyValueDocument,
  LeasesDocument,
  RangeDocument,
} from '@synod/telemetry/internal';
import type { ComponentChildren } from 'preact';
import { useId, useState } from 'preact/hooks';
import { Button } from '../components/button.js';
import { type Columns, ModalDialog, ScrollBox, Table } from '../components/containers.js';
import { Refusal, TextField } from '../components/fields.js';
import { WholeText } from '../components/whole-text.js';
import { formatCount } from '../formatting.js';
import type { JobsDocument } from '../gateway/documents.js';
import { encodeKey, send } from '../gateway/gateway-requests.js';
import { type Polled, read, usePolled } from '../gateway/polling.js';

/** A key or a change, as a row of a table. */
type KeyRow = KeyName & Partial<KeyValueDocument & Pick<ChangeDocument, 'type'>>;

const revision = ({ modRevision = 0 }: KeyRow) => formatCount(modRevision);
const version = (row: KeyRow) => row.version && formatCount(row.version);
const lease = (row: KeyRow) => row.lease;
const value = (row: KeyRow) =>
  row.type === 'delete' ? (
    <span class="kind">deleted</span>
  ) : (
    <WholeText title="Value" text={textOf(row.value, row.valueBase64)} />
  );
const name = (row: KeyRow) => textOf(row.key, row.keyBase64);

/** Content of the dialog for keys. */
export function KeyBrowser() {
  const [prefix, setPrefix] = useState('');
  const [selected, select] = useState<KeyName>();
  const changes = useChanges(prefix);
  const leases = useLongerList<LeasesDocument>('v1/leases?');
  const key = (row: KeyName) => (
    <WholeText
      title="Key"
      text={name(row)}
      wrap={(shown) => (
        <button
          type="button"
          class="history-button"
          aria-haspopup="dialog"
          title="Show the history"
          onClick={() => select(row)}
        >
          {shown}
        </button>
      )}
    />
  );
  return (
    <div class="key-browser">
      <div class="try">
        <TextField label="Prefix" state={[prefix, setPrefix]} />
      </div>
      <KeyPages key={prefix} prefix={prefix} columns={{ key, value, revision, version }} />
      <PolledTable
        title="Live changes"
        source={changes}
        rows={changes.body?.changes}
        columns={{ revision, key, value }}
        note={changes.body?.hasGaps === true ? 'some changes were skipped' : 'newest first'}
        empty="Watching the keys with this prefix."
      />
      <PolledTable
        title="Leases"
        {...leases}
        rows={leases.source.body?.leases}
        columns={{
          lease: (row) => row.id,
          'granted (s)': (row) => formatCount(row.ttlSeconds),
          keys: (row) => [...row.keys.map(key), row.moreKeys && '…'],
        }}
        empty="There are no leases."
      />
      {selected !== undefined && (
        <ModalDialog title="History" closeLabel="Back" onClose={() => select(undefined)}>
          <WholeText title="Key" text={name(selected)} />
          <History url={historyUrl(selected)} />
        </ModalDialog>
      )}
    </div>
  );
}

/** A page of the list of keys: the key that it follows, and the number of keys before it. */
interface KeyPage {
  readonly afterBase64: string;
  readonly skipped: number;
}

/** The keys with a prefix, page by page. */
function KeyPages({ prefix, columns }: { readonly prefix: string; readonly columns: Columns<KeyRow> }) {
  const [chosen, setPages] = useState<readonly KeyPage[]>();
  const pages = chosen ?? [];
  const { afterBase64 = '', skipped = 0 } = pages.at(-1) ?? {};
  const url = `v1/kv?prefix=${encodeKey(prefix)}`;
  const source = usePolled<RangeDocument>(`${url}#${afterBase64}`, () => readKeys(url, afterBase64));
  const { keys = [], count = 0, more = false } = source.body ?? {};
  // Once used, the buttons stay while a page is loading, so that they keep the focus.
  const isPaged = more || chosen !== undefined;
  const range =
    isPaged && keys.length > 0
      ? `${formatCount(skipped + 1)} to ${formatCount(skipped + keys.length)} of `
      : '';
  function showNext(): void {
    setPages([...pages, { afterBase64: keys.at(-1)?.keyBase64 ?? '', skipped: skipped + keys.length }]);
  }
  return (
    <PolledTable
      title="Keys"
      source={source}
      rows={keys}
      columns={columns}
      note={source.body && `${range}${formatCount(skipped + count)} in total`}
      empty={pages.length > 0 ? 'There are no further keys.' : 'No key has this prefix.'}
      controls={
        isPaged && (
          <>
            <Button isDisabled={pages.length === 0} onClick={() => setPages(pages.slice(0, -1))}>
              Previous
            </Button>
            <Button isDisabled={!more} onClick={showNext}>
              Next
            </Button>
          </>
        )
      }
    />
  );
}

/** Reads a page of keys. The key that it follows is sent in the body, because it may not fit into a URL. */
async function readKeys(url: string, afterBase64: string): Promise<Polled<RangeDocument>> {
  const sent = await send<RangeDocument>(url, { method: 'POST', body: JSON.stringify({ afterBase64 }) });
  return sent.type === 'problem' ? { problem: sent } : { body: sent.body };
}

/** Polls a list that has no pages. If it is incomplete, a button asks for ten times as many rows. */
function useLongerList<Body extends { readonly more: boolean }>(urlBeforeLimit: string) {
  const [limit, setLimit] = useState(rowsMax);
  const source = usePolled<Body>(`${urlBeforeLimit}limit=${limit}`);
  const controls = source.body?.more === true && limit === rowsMax && (
    <button type="button" onClick={() => setLimit(10 * rowsMax)}>
      Show more
    </button>
  );
  return { source, controls };
}

function History({ url }: { readonly url: string }) {
  const history = useLongerList<HistoryDocument>(`${url}&`);
  const compacted = history.source.body?.compactRevision ?? 0;
  return (
    <PolledTable
      title="Versions"
      {...history}
      rows={history.source.body?.changes}
      columns={{ revision, version, value, lease }}
      note={compacted === 0 ? 'newest first' : `compacted before revision ${formatCount(compacted)}`}
      empty="No version of this key is kept."
    />
  );
}

/** Content of the dialog for schedules, shares (work divided among processes), and locks with holders and waiters. */
export function Jobs() {
  const jobs = usePolled<JobsDocument>('v1/jobs');
  const column = (name: string) => [
    name,
    (row: { id: string; cells: Record<string, string> }) => <bdi>{row.cells[name]}</bdi>,
  ];
  return (
    <div class="key-browser is-jobs">
      {(jobs.body?.tables ?? [{ title: 'Schedules', rows: [] }]).map(({ title, rows }) => (
        <PolledTable
          key={title}
          title={title}
          source={jobs}
          rows={rows.map((cells, at) => ({ id: String(at), cells }))}
          columns={Object.fromEntries(Object.keys(rows[0] ?? {}).map(column))}
          empty="There are none."
        />
      ))}
    </div>
  );
}

interface TableProperties<Row> {
  readonly title: string;
  readonly note?: string | undefined;
  readonly source: Polled<{ readonly more?: boolean }>;
  readonly rows: readonly Row[] | undefined;
  readonly columns: Columns<Row>;
  /** Text to show if there are no rows. */
  readonly empty: string;
  /** Buttons that lead to further rows. */
  readonly controls?: ComponentChildren;
}

/** A table with the rows of a polled response. */
function PolledTable<Row extends Partial<KeyRow & { id: string }>>({
  title,
  note,
  source: { body, problem },
  rows = [],
  columns,
  empty,
  controls,
}: TableProperties<Row>) {
  const id = useId();
  const keyOf = (row: Row) => JSON.stringify([row.id, row.keyBase64, row.type && row.modRevision]);
  return (
    <div class="key-table">
      <div class="panel-head">
        <h3 id={id}>{title}</h3>
        <span class="panel-note">{problem && body ? 'last known' : note}</span>
      </div>
      <ScrollBox labelledBy={id}>
        <Refusal problem={problem} />
        {rows.length > 0 && <Table rows={rows} columns={columns} keyOf={keyOf} />}
        {body?.more === true && !controls ? (
          <p class="empty">Only the first part is shown.</p>
        ) : (
          body && rows.length === 0 && <p class="empty">{empty}</p>
        )}
      </ScrollBox>
      {controls && <div class="toolbar">{controls}</div>}
    </div>
  );
}

/**
 * The changes collected so far, newest first. `hasGaps` is set if some were missed, because they did not fit into one
 * response or were already compacted.
 */
type CollectedChanges = Pick<ChangesDocument, 'changes' | 'next'> & {
  readonly hasGaps: boolean;
  readonly more?: false;
};

/** Maximum number of live changes. It is also the server's default for a page of the other tables. */
const rowsMax = 100;

/** Collects the changes under a prefix from now on. */
function useChanges(prefix: string): Polled<CollectedChanges> {
  const url = `v1/changes?prefix=${encodeKey(prefix)}`;
  return usePolled<CollectedChanges>(url, async (before = { changes: [], next: 0, hasGaps: false }) => {
    const { body, problem } = await read<ChangesDocument>(`${url}&since=${before.next}`);
    if (problem?.code === 'COMPACTED') return { body: { ...before, next: 0, hasGaps: true } };
    if (body === undefined) return { problem };
    const next = body.revision + 1;
    const changes = [...[...body.changes].reverse(), ...before.changes].slice(0, rowsMax);
    return { body: { changes, next, hasGaps: before.hasGaps || body.truncated || body.next !== next } };
  });
}

/** Returns a key or a value for display. */
function textOf(text: string | undefined, base64: string | undefined): string {
  return text ?? `base64 ${base64}`;
}

/** Returns the URL of the history of a key. The key may contain arbitrary bytes. */
function historyUrl({ key, keyBase64 }: KeyName): string {
  if (key !== undefined) return `v1/history?key=${encodeKey(key)}`;
  const percentEncoded = (byte: string) => `%${byte.charCodeAt(0).toString(16).padStart(2, '0')}`;
  return `v1/history?key=${atob(keyBase64).replace(/\W/g, percentEncoded)}`;
}
