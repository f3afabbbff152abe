/** Dialog that shows the keys with a prefix, the history of a key, live changes, leases and locks. */

import type { ComponentChildren, RenderableProps } from 'preact';
import { useEffect, useId, useState } from 'preact/hooks';
import { ColumnNames, ModalDialog, ScrollBox } from '../components/containers.js';
import { TextField } from '../components/fields.js';
import { formatCount, shorten } from '../formatting.js';
import type {
  ChangeDocument,
  ChangesDocument,
  HistoryDocument,
  KeyName,
  KeyValueDocument,
  LeasesDocument,
  RangeDocument,
} from '../gateway/documents.js';
import { type RequestProblem, send } from '../gateway/gateway-requests.js';

/** A key, a change or a lock, as a row of a table. */
type KeyRow = KeyName & Partial<KeyValueDocument & Pick<ChangeDocument, 'type'>>;

const revision = ({ modRevision = 0 }: KeyRow) => formatCount(modRevision);
const version = (row: KeyRow) => row.version && formatCount(row.version);
const lease = (row: KeyRow) => row.lease;
const value = (row: KeyRow) =>
  row.type === 'delete' ? <span class="kind">deleted</span> : shown(row.value, row.valueBase64);
const name = (row: KeyRow) => shown(row.key, row.keyBase64);

/** Button that opens the dialog. */
export function KeyBrowserButton() {
  return (
    <DialogButton label="Keys…" title="Key browser">
      <KeyBrowser />
    </DialogButton>
  );
}

/** Button that shows its children in a dialog. */
export function DialogButton({ label, title, children }: RenderableProps<{ label: string; title: string }>) {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <button type="button" class="dialog-button" aria-haspopup="dialog" onClick={() => setOpen(true)}>
        {label}
      </button>
      {isOpen && (
        <ModalDialog title={title} closeLabel="Close" onClose={() => setOpen(false)}>
          {children}
        </ModalDialog>
      )}
    </>
  );
}

function KeyBrowser() {
  const [prefix, setPrefix] = useState('');
  const [selected, select] = useState<KeyName>();
  const keys = useDocument<RangeDocument>(`v1/kv?${new URLSearchParams({ prefix })}`);
  const changes = useChanges(prefix);
  const leases = useDocument<LeasesDocument>('v1/leases');
  const key = (row: KeyName) => (
    <button type="button" aria-haspopup="dialog" title="Show the history" onClick={() => select(row)}>
      {name(row)}
    </button>
  );
  return (
    <div class="key-browser">
      <div class="try">
        <TextField label="Prefix" state={[prefix, setPrefix]} />
      </div>
      <Table
        title="Keys"
        source={keys}
        rows={keys.body?.keys}
        columns={{ key, value, revision, version }}
        note={keys.body && `${formatCount(keys.body.count)} in total`}
        empty="No key has this prefix."
      />
      <Table
        title="Live changes"
        source={changes}
        rows={changes.body?.changes}
        columns={{ revision, key, value }}
        note={changes.body?.hasGaps === true ? 'some changes were skipped' : 'newest first'}
        empty="Watching the keys with this prefix."
      />
      <Table
        title="Leases"
        source={leases}
        rows={leases.body?.leases}
        columns={{
          lease: (row) => row.id,
          'granted (s)': (row) => formatCount(row.ttlSeconds),
          keys: (row) => [...row.keys.map(key), row.moreKeys && '…'],
        }}
        empty="There are no leases."
      />
      <Table
        title="Locks and elections"
        source={leases}
        rows={leases.body?.locks}
        columns={{ name, 'held by lease': lease, waiting: (row) => formatCount(row.waiting) }}
        empty="No lock is held."
      />
      {selected !== undefined && (
        <ModalDialog
          title={`History of ${name(selected)}`}
          closeLabel="Back"
          onClose={() => select(undefined)}
        >
          <History url={historyUrl(selected)} />
        </ModalDialog>
      )}
    </div>
  );
}

function History({ url }: { readonly url: string }) {
  const history = useDocument<HistoryDocument>(url);
  const compacted = history.body?.compactRevision ?? 0;
  return (
    <Table
      title="Versions"
      source={history}
      rows={history.body?.changes}
      columns={{ revision, version, value, lease }}
      note={compacted === 0 ? 'newest first' : `compacted before revision ${formatCount(compacted)}`}
      empty="No version of this key is kept."
    />
  );
}

interface TableProperties<Row> {
  readonly title: string;
  readonly note?: string | undefined;
  readonly source: Polled<{ readonly more?: boolean }>;
  readonly rows: readonly Row[] | undefined;
  /** Maps each column heading to the function that renders the column's cells. */
  readonly columns: Readonly<Record<string, (row: Row) => ComponentChildren>>;
  /** Text to show if there are no rows. */
  readonly empty: string;
}

/** A table with the rows of a polled response. */
export function Table<Row extends Partial<KeyRow & { id: string }>>({
  title,
  note,
  source: { body, problem },
  rows = [],
  columns,
  empty,
}: TableProperties<Row>) {
  const id = useId();
  return (
    <div class="key-table">
      <div class="panel-head">
        <h3 id={id}>{title}</h3>
        <span class="panel-note">{note}</span>
      </div>
      <ScrollBox labelledBy={id}>
        {problem !== undefined && <p class="refusal">{`${problem.code}: ${problem.message}`}</p>}
        {rows.length > 0 && (
          <table>
            <ColumnNames names={Object.keys(columns)} />
            <tbody>
              {rows.map((row) => (
                <tr key={JSON.stringify([row.id, row.keyBase64, row.type && row.modRevision])}>
                  {Object.entries(columns).map(([name, cell]) => (
                    <td key={name}>{cell(row)}</td>
                  ))}
                </tr>
              ))}
            </tbody>
          </table>
        )}
        {body?.more === true ? (
          <p class="empty">Only the first part is shown.</p>
        ) : (
          body && rows.length === 0 && <p class="empty">{empty}</p>
        )}
      </ScrollBox>
    </div>
  );
}

// State of the key browser: the responses that it polls, and the changes that it has collected.

/** The latest response, and the problem if the last request failed. */
interface Polled<Body> {
  readonly body?: Body | undefined;
  readonly problem?: RequestProblem | undefined;
}

/** The changes so far, newest first. `hasGaps` is set if some arrived too fast or were compacted. */
type CollectedChanges = Pick<ChangesDocument, 'changes' | 'next'> & {
  readonly hasGaps: boolean;
  readonly more?: false;
};

/** Maximum number of live changes. The other tables have the same limit, which is the server's default. */
const rowsMax = 100;

const pollMs = 1_000;

/** Polls a URL. */
export function useDocument<Body>(url: string): Polled<Body> {
  return usePolling(url, () => read<Body>(url));
}

/** Collects the changes under a prefix from now on. */
function useChanges(prefix: string): Polled<CollectedChanges> {
  const url = `v1/changes?${new URLSearchParams({ prefix })}`;
  return usePolling<CollectedChanges>(url, async (before = { changes: [], next: 0, hasGaps: false }) => {
    const { body, problem } = await read<ChangesDocument>(`${url}&since=${before.next}`);
    if (problem?.code === 'COMPACTED') return { body: { ...before, next: 0, hasGaps: true } };
    if (body === undefined) return { problem };
    const next = body.revision + 1;
    const changes = [...[...body.changes].reverse(), ...before.changes].slice(0, rowsMax);
    return { body: { changes, next, hasGaps: before.hasGaps || body.truncated || body.next !== next } };
  });
}

/** Returns a key or a value for display. */
function shown(text: string | undefined, base64: string | undefined): string {
  return shorten((text ?? `base64 ${base64}`).slice(0, 500), 200);
}

/** Returns the URL of the history of a key. The key may contain arbitrary bytes. */
function historyUrl({ keyBase64 }: KeyName): string {
  const percentEncoded = (byte: string) => `%${byte.charCodeAt(0).toString(16).padStart(2, '0')}`;
  return `v1/history?key=${atob(keyBase64).replace(/\W/g, percentEncoded)}`;
}

// Calls `poll` repeatedly, passing it the body of the previous result. When the URL changes, that body is discarded.
function usePolling<Body>(url: string, poll: (before?: Body) => Promise<Polled<Body>>): Polled<Body> {
  const [latest, setLatest] = useState<Polled<Body> & { readonly url?: string }>({});
  useEffect(() => {
    let isPolling = true;
    async function repeat(before?: Body): Promise<void> {
      const result = isPolling ? await poll(before) : {};
      if (!isPolling) return;
      const body = result.body ?? before;
      setLatest({ ...result, body, url });
      setTimeout(() => void repeat(body), pollMs);
    }
    void repeat();
    return () => {
      isPolling = false;
    };
  }, [url]);
  return latest.url === url ? latest : {};
}

async function read<Body>(url: string): Promise<Polled<Body>> {
  const sent = await send<Body>(url);
  return sent.type === 'problem' ? { problem: sent } : { body: sent.body };
}
