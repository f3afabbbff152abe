/** Dialog that shows the keys with a prefix, the history of a key, live changes, leases and locks. */
import type { ComponentChildren } from 'preact';
import { useId, useState } from 'preact/hooks';
import { formatCount } from './formatting.js';
import { historyUrl, type Polled, rowsMax, shown, useChanges, useDocument } from './key-browser-state.js';
import { ModalDialog } from './modal-dialog.js';
import { ScrollBox } from './scroll-box.js';
import { count, flag, type JsonRecord, records, text } from './untrusted.js';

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
