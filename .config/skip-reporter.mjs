/** Vitest's JSON report omits the note of `context.skip(note)`. This copies it to the metadata, which the report has. */
export default class SkipReporter {
  onTestCaseResult(test) {
    test.meta().skipNote = test.result().note;
  }
}
