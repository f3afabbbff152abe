/** Dialog that shows the keys with a prefix, the history of a key, live changes, leases and locks. */
import type { ComponentChildren } from 'preact';
import { useEffect, useId, useState } from 'preact/hooks';
import { ModalDialog, ScrollBox } from '../components/containers.js';
import { formatCount } from '../formatting.js';
import { type RequestProblem, send } from '../gateway/gateway-requests.js';
import { count, flag, type JsonRecord, records, text } from '../gateway/untrusted.js';

/** Returns the content of one column for a row. */
type Cell = (row: JsonRecord) => ComponentChildren;

const number =
  (name: string): Cell =>
  (row) => {
    const found = count(row, name);
    return found === undefined ? '' : formatCount(found);
  };
const revision = number('modRevision');
const version = number('version');
const lease: Cell = (row) => text(row, 'lease', 20);
const value: Cell = (row) =>
  row.type === 'delete' ? <span class="kind">deleted</span> : shown(row, 'value');

/** Button that opens the dialog. */
export function KeyBrowserButton() {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <button type="button" class="dialog-button" aria-haspopup="dialog" onClick={() => setOpen(true)}>
        Keys…
      </button>
      {isOpen && (
        <ModalDialog title="Key browser" closeLabel="Close" onClose={() => setOpen(false)}>
          <KeyBrowser />
        </ModalDialog>
      )}
    </>
  );
}

function KeyBrowser() {
  const [prefix, setPrefix] = useState('');
  const [selected, select] = useState<JsonRecord>();
  const keys = useDocument(`v1/kv?${new URLSearchParams({ prefix })}`);
  const changes = useChanges(prefix);
  const leases = useDocument('v1/leases');
  const key: Cell = (row) => (
    <button type="button" aria-haspopup="dialog" title="Show the history" onClick={() => select(row)}>
      {shown(row, 'key')}
    </button>
  );
  return (
    <div class="key-browser">
      <div class="try">
        <label>
          <span>Prefix</span>
          <input
            type="text"
            value={prefix}
            spellcheck={false}
            onInput={(event) => setPrefix(event.currentTarget.value)}
          />
        </label>
      </div>
      <Table
        title="Keys"
        source={keys}
        list="keys"
        columns={{ key, value, revision, version }}
        note={keys.body && `${formatCount(count(keys.body, 'count') ?? 0)} in total`}
        empty="No key has this prefix."
      />
      <Table
        title="Live changes"
        source={changes}
        list="changes"
        columns={{ revision, key, value }}
        note={changes.body?.hasGaps === true ? 'some changes were skipped' : 'newest first'}
        empty="Watching the keys with this prefix."
      />
      <Table
        title="Leases"
        source={leases}
        list="leases"
        columns={{
          lease: (row) => text(row, 'id', 20),
          'granted (s)': number('ttlSeconds'),
          keys: (row) => [...records(row, 'keys', rowsMax).map(key), flag(row, 'moreKeys') && '…'],
        }}
        empty="There are no leases."
      />
      <Table
        title="Locks and elections"
        source={leases}
        list="locks"
        columns={{ name: (row) => shown(row, 'key'), 'held by lease': lease, waiting: number('waiting') }}
        empty="No lock is held."
      />
      {selected !== undefined && (
        <ModalDialog
          title={`History of ${shown(selected, 'key')}`}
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
  const history = useDocument(url);
  const compacted = count(history.body ?? {}, 'compactRevision') ?? 0;
  return (
    <Table
      title="Versions"
      source={history}
      list="changes"
      columns={{ revision, version, value, lease }}
      note={compacted === 0 ? 'newest first' : `compacted before revision ${formatCount(compacted)}`}
      empty="No version of this key is kept."
    />
  );
}

interface TableProperties {
  readonly title: string;
  readonly note?: string | undefined;
  readonly source: Polled;
  /** Name of the field of the body that contains the rows. */
  readonly list: string;
  /** Maps each column heading to the function that renders the column's cells. */
  readonly columns: Readonly<Record<string, Cell>>;
  /** Text to show if there are no rows. */
  readonly empty: string;
}

function Table({ title, note, source: { body, problem }, list, columns, empty }: TableProperties) {
  const id = useId();
  const rows = records(body ?? {}, list, rowsMax);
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
            <thead>
              <tr>
                {Object.keys(columns).map((name) => (
                  <th key={name} scope="col">
                    {name}
                  </th>
                ))}
              </tr>
            </thead>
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
interface Polled {
  readonly body?: JsonRecord | undefined;
  readonly problem?: RequestProblem;
}

/** Maximum number of rows in each table. */
const rowsMax = 100;

const pollMs = 1_000;

/** Polls a URL. */
function useDocument(url: string): Polled {
  return usePolling(url, () => read(url));
}

/**
 * Collects the changes under a prefix from now on. In the returned body, `changes` lists the newest change first.
 * `hasGaps` is set if changes were skipped because they arrived too fast or were compacted.
 */
function useChanges(prefix: string): Polled {
  const url = `v1/changes?${new URLSearchParams({ prefix })}`;
  return usePolling(url, async (before) => {
    const { body, problem } = await read(`${url}&since=${count(before, 'next') ?? 0}`);
    if (problem?.code === 'COMPACTED') return { body: { ...before, next: 0, hasGaps: true } };
    if (problem !== undefined) return { problem };
    const added = [...records(body, 'changes', rowsMax)].reverse();
    const next = (count(body, 'revision') ?? 0) + 1;
    const hasGaps = flag(before, 'hasGaps') || flag(body, 'truncated') || count(body, 'next') !== next;
    return {
      body: { changes: [...added, ...records(before, 'changes', rowsMax - added.length)], next, hasGaps },
    };
  });
}

/** Returns the key or the value of a document for display. */
function shown(document: JsonRecord, name: 'key' | 'value'): string {
  const base64 = text(document, `${name}Base64`, 200);
  return text(document, name, 200) ?? (base64 === undefined ? '' : `base64 ${base64}`);
}

/** Returns the URL of the history of a document's key. The key may contain arbitrary bytes. */
function historyUrl(document: JsonRecord): string {
  const percentEncoded = (byte: string) => `%${byte.charCodeAt(0).toString(16).padStart(2, '0')}`;
  try {
    return `v1/history?key=${atob(String(document.keyBase64)).replace(/\W/g, percentEncoded)}`;
  } catch {
    return 'v1/history';
  }
}

// Calls `poll` repeatedly, passing it the body of the previous result. When the URL changes, that body is discarded.
function usePolling(url: string, poll: (before: JsonRecord) => Promise<Polled>): Polled {
  const [latest, setLatest] = useState<Polled & { readonly url?: string }>({});
  useEffect(() => {
    let isPolling = true;
    async function repeat(before: JsonRecord | undefined): Promise<void> {
      const result = isPolling ? await poll(before ?? {}) : {};
      if (!isPolling) return;
      const body = result.problem === undefined ? result.body : before;
      setLatest({ ...result, body, url });
      setTimeout(() => void repeat(body), pollMs);
    }
    void repeat(undefined);
    return () => {
      isPolling = false;
    };
  }, [url]);
  return latest.url === url ? latest : {};
}

async function read(url: string): Promise<Polled & { readonly body: JsonRecord }> {
  const sent = await send(url, { method: 'GET' });
  return sent.type === 'problem' ? { body: {}, problem: sent } : { body: sent.body };
}
