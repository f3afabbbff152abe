/// <reference lib="esnext.temporal" />
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { embed, machine } from 'synod';
import { play } from 'synod/testing';
import { z } from 'zod';

// #region machine
interface Meeting {
  /** An instant. */
  bookedAtMs: number;
  /** A date. */
  replyBy: string;
  /** A zoned time. */
  start: { ms: number; zone: string };
}

const calendar = machine({
  initial: { meetings: [] as Meeting[] },
  // The schema runs on the caller's node, and converts the input to plain data.
  schemas: {
    book: z.object({
      replyBy: z.instanceof(Temporal.PlainDate).transform(String),
      start: z
        .instanceof(Temporal.ZonedDateTime)
        .transform((time) => ({ ms: time.epochMilliseconds, zone: time.timeZoneId })),
    }),
  },
  commands: {
    book(state, meeting: Omit<Meeting, 'bookedAtMs'>, { now }) {
      state.meetings.push({ ...meeting, bookedAtMs: now });
    },
  },
});

const played = play(calendar);
played.commands.book({
  replyBy: Temporal.PlainDate.from('2030-03-01'),
  start: Temporal.ZonedDateTime.from('2030-03-04T09:00[Europe/Berlin]'),
});
for (const { bookedAtMs, replyBy, start } of played.state.meetings) {
  const bookedAt = Temporal.Instant.fromEpochMilliseconds(bookedAtMs);
  const startTime = Temporal.Instant.fromEpochMilliseconds(start.ms).toZonedDateTimeISO(start.zone);
  console.log(`${bookedAt} ${Temporal.PlainDate.from(replyBy).dayOfWeek} ${startTime}`);
}
// #endregion machine

const directory = mkdtempSync(join(tmpdir(), 'times-'));
const { client, close } = await embed({ id: 'n1', directory });

// #region keys
interface Reminder {
  due: Temporal.Instant;
  day: Temporal.PlainDate;
  start: Temporal.ZonedDateTime;
}

const start = Temporal.ZonedDateTime.from('2030-03-04T09:00[Europe/Berlin]');
const reminders = client.keys<Reminder>('reminders/');
await reminders.put('tea', { due: start.toInstant(), day: start.toPlainDate(), start });
const stored = await reminders.get('tea');
console.log(stored?.value.due); // a string, also for TypeScript
// #endregion keys

// #region schema
const reminder = z.object({
  due: z.codec(z.string(), z.instanceof(Temporal.Instant), { decode: Temporal.Instant.from, encode: String }),
  day: z.codec(z.string(), z.instanceof(Temporal.PlainDate), {
    decode: (text) => Temporal.PlainDate.from(text),
    encode: String,
  }),
  start: z.codec(z.string(), z.instanceof(Temporal.ZonedDateTime), {
    // Keep the instant if the rules of the time zone have changed since the write.
    decode: (text) => Temporal.ZonedDateTime.from(text, { offset: 'use' }),
    encode: String,
  }),
});

const parsed = client.keys('reminders/', reminder);
await parsed.put('coffee', reminder.encode({ due: start.toInstant(), day: start.toPlainDate(), start }));
const entry = await parsed.get('coffee');
console.log(entry?.value.start.hour); // 9
// #endregion schema

await close();
rmSync(directory, { recursive: true });
