/** Dialog that shows the schedules, the shares, and the holders and waiters of locks. */
import type { JobsDocument } from '../gateway/documents.js';
import { DialogButton, Table, useDocument } from './key-browser.js';

/** Button that opens the dialog. */
export function JobsButton() {
  return (
    <DialogButton label="Jobs…" title="Jobs and locks">
      <Jobs />
    </DialogButton>
  );
}

function Jobs() {
  const jobs = useDocument<JobsDocument>('v1/jobs');
  return (
    <div class="key-browser is-jobs">
      {(jobs.body?.tables ?? [{ title: 'Schedules', rows: [] }]).map(({ title, rows }) => (
        <Table
          key={title}
          title={title}
          source={jobs}
          rows={rows.map((cells, at) => ({ id: String(at), cells }))}
          columns={columnsOf(rows)}
          empty="There are none."
        />
      ))}
    </div>
  );
}

function columnsOf([first = {}]: JobsDocument['tables'][number]['rows']) {
  return Object.fromEntries(
    Object.keys(first).map((name) => [name, (row: { id: string; cells: typeof first }) => row.cells[name]]),
  );
}
