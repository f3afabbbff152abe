/** Schedules on a machine whose clock was ahead and is set back, under fake timers. */
import { expect, it, vi } from 'vitest';
import { type Link, note, open, pass, sleep, starts, warnings } from './fake-time.js';

const day = 86_400;
const everyMinute = '* * * * *';
const setBack = (seconds: number) => vi.setSystemTime(Date.now() - 1000 * seconds);
const ranAhead = (name = 'job') => expect.stringContaining(`"${name}" has run ahead of this machine's clock`);

it('each schedule of each process warns within a minute, and only once', async () => {
  const client = open();
  const job = await client.schedule('job', everyMinute, note);
  await client.schedule('other', '@hourly', note);
  await open().schedule('job', everyMinute, note);
  await pass(70);
  setBack(day);
  await pass(60);
  const expected = [ranAhead(), ranAhead(), ranAhead('other')];
  expect([starts, warnings.sort()]).toEqual([[60], expected]);
  await pass(120);
  await job.trigger();
  await pass(120);
  expect(warnings).toEqual(expected);
});

it('a new schedule does not delay the warning of another', async () => {
  const client = open();
  // The second schedule is already stored, because a write would make every schedule check the clock.
  await (await client.schedule('other', everyMinute, note)).close();
  await client.schedule('job', '@hourly', note);
  await pass(1);
  setBack(day);
  await pass(50);
  await client.schedule('other', everyMinute, note);
  await pass(10);
  expect(warnings).toEqual([ranAhead('other'), ranAhead()]);
});

it('small corrections add up', async () => {
  await open().schedule('job', everyMinute, note);
  for (let step = 0; step < 9; step++) {
    setBack(30);
    await pass(10);
  }
  expect(warnings).toEqual([ranAhead()]);
});

it('after a long wait, only a correction to more than a minute before the last occurrence is reported', async () => {
  await open().schedule('job', '*/10 * * * *', note);
  await pass(1139);
  setBack(590);
  await pass(120);
  expect([starts, warnings]).toEqual([[600], []]);
  setBack(200);
  await pass(60);
  expect(warnings).toEqual([ranAhead()]);
});

it('a schedule continues when the clock has caught up, and reports the next correction', async () => {
  await open().schedule('job', everyMinute, note);
  setBack(180);
  await pass(250);
  expect([starts, warnings]).toEqual([[60], [ranAhead()]]);
  setBack(180);
  await pass(60);
  expect(warnings).toEqual([ranAhead(), ranAhead()]);
});

it.each([10, 90])('a correction after %i s of a run is reported before the run ends', async (seconds) => {
  await open().schedule('job', everyMinute, () => sleep(seconds + 70));
  await pass(60 + seconds);
  warnings.length = 0;
  setBack(day);
  await pass(60);
  const duringRun = [...warnings];
  await pass(20);
  expect([duringRun, warnings]).toEqual([[ranAhead()], [ranAhead()]]);
});

it('a correction while a run is being claimed is reported once', async () => {
  const link: Link = {};
  await open(link).schedule('job', everyMinute, () => sleep(70));
  link.onWritten = () => {
    setBack(day);
    return true;
  };
  await pass(140);
  expect(warnings).toEqual([ranAhead()]);
});

it('an expression that was changed while the clock was ahead is reported', async () => {
  await (await open().schedule('job', '@yearly', note)).close();
  setBack(-day);
  await open().schedule('job', everyMinute, note);
  await pass(5);
  expect(warnings).toEqual([]);
  setBack(day);
  await pass(60);
  expect([starts, warnings]).toEqual([[], [ranAhead()]]);
});

it('a removed schedule stays idle', async () => {
  await open().schedule('job', everyMinute, note);
  await open().schedules.remove('job');
  await pass(5);
  setBack(day);
  await pass(120);
  expect(warnings).toEqual([expect.stringContaining('was removed')]);
});
