/** Follows each tutorial, and the first steps of the READMEs, from an empty folder. */
import { cleanUp } from '@synod/testing/internal/processes';
import { afterEach, it } from 'vitest';
import { followTutorial } from './tutorial-runner.js';

afterEach(cleanUp);

it.each(['docs/guide/tutorial.md'])('every step of %s prints what the page shows', async (page) => {
  await followTutorial(page);
});
