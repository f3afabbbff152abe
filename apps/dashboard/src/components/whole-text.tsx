/** Shows a key, a value or a reason in limited space. If it does not fit, a button opens all of it for reading and copying. */

import { shorten } from '@synod/core/toolkit';
import { type ComponentChildren, render } from 'preact';
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { formatAmount } from '../formatting.js';
import { ModalDialog } from './containers.js';
import { CopyButton } from './copy-button.js';
import { Sentence } from './sentence.js';

interface WholeTextProperties {
  readonly text: string;
  /** What the text is, such as `Value`: the title of the dialog. */
  readonly title: string;
  /**
   * Whether the text is a sentence, which wraps to as many lines as the CSS variable `--lines` allows. Other text keeps
   * its spaces, and has one line. If that is clipped, its end is shown too, because long keys often differ only there.
   */
  readonly isProse?: boolean;
  /**
   * Whether Synod has composed the text, and quotes users' text in it. If such a line does not fit, each quotation is
   * clipped by itself, so that the words between them stay. Default: true for prose.
   */
  readonly hasQuotes?: boolean;
  readonly class?: string;
  /** Set if `text` is already shortened. Fetches all of it, and never rejects. */
  readonly load?: (() => Promise<string>) | undefined;
  /** Wraps the visible text, for example in a link. */
  readonly wrap?: (shown: ComponentChildren) => ComponentChildren;
}

/** More characters than any line can show. The rest stays out of the page, because a value can have megabytes. */
const lineLengthMax = 400;
const endLength = 6;
/** A font can be higher than its line, and then overflows although no line is hidden. This is less than half a line. */
const overhangPixelsMax = 5;

/** The text, and the button if any of the text is hidden or replaced. */
export function WholeText(properties: WholeTextProperties) {
  const { text, title, isProse = false, hasQuotes = isProse, class: name = '', load, wrap } = properties;
  const line = isProse ? text : lineOf(text);
  const [clipping, isClipped] = useClipping(text);
  const isClippedLine = isClipped && !isProse;
  const isLoading = useRef(false);
  async function open(opener: Element): Promise<void> {
    if (isLoading.current) return;
    // The button may leave the page while its text is loading.
    const parent = opener.closest('.embedded') ?? document.body;
    isLoading.current = true;
    openText(parent, { title, hasQuotes, text: load === undefined ? text : await load() });
    isLoading.current = false;
  }
  const Tag = isProse ? 'span' : 'code';
  const shown = (
    <Tag
      class={isProse ? 'text-prose' : 'text-line'}
      dir={hasQuotes ? 'ltr' : 'auto'}
      data-end={isClippedLine && !hasQuotes ? endOf(text) : undefined}
    >
      <span ref={clipping} class={isClippedLine && hasQuotes ? 'text-parts' : undefined}>
        {hasQuotes ? <Sentence text={line} /> : line}
      </span>
    </Tag>
  );
  return (
    <span class={`whole-text ${name}`}>
      {wrap?.(shown) ?? shown}
      {(isClipped || load !== undefined || line !== text) && (
        <button
          type="button"
          class="text-opener"
          aria-label="Show all"
          aria-haspopup="dialog"
          title="Show all"
          onClick={({ currentTarget }) => void open(currentTarget)}
        >
          <svg viewBox="0 0 16 16" aria-hidden="true">
            <path d="M9 3h4v4M13 3 9 7M7 13H3V9M3 13l4-4" />
          </svg>
        </button>
      )}
    </span>
  );
}

/** Returns a text as one line, in which control characters are symbols. */
function lineOf(text: string): string {
  return shorten(text, lineLengthMax, 2 * endLength).replace(/\p{Cc}/gu, symbolOf);
}

/** Returns the last graphemes of a text, without an ellipsis, which the browser draws. A short text has no separate end. */
function endOf(text: string): string | undefined {
  return text.length > 2 * endLength ? lineOf(shorten(text, endLength + 1, endLength)).slice(1) : undefined;
}

/** Unicode has a picture for each of the first 32 control characters, from U+2400. */
function symbolOf(control: string): string {
  const code = control.charCodeAt(0);
  return control === '\n' ? '↵' : String.fromCharCode(code < 32 ? 0x2400 + code : 0xfffd);
}

/** Returns a reference for the element with the text, and whether the text overflows that element. */
function useClipping(text: string) {
  const reference = useRef<HTMLSpanElement>(null);
  const [isClipped, setClipped] = useState(false);
  useLayoutEffect(() => {
    const element = reference.current;
    if (element === null) return undefined;
    let frame = 0;
    // An observer also reports once at its start, after the layout. The result is shown in the next frame, because it
    // resizes the element, which browsers report as an error if it happens within the observer's callback.
    const observer = new ResizeObserver(() => {
      const isOverflowing = overflows(element);
      frame = requestAnimationFrame(() => setClipped(isOverflowing));
    });
    observer.observe(element);
    return () => {
      observer.disconnect();
      cancelAnimationFrame(frame);
    };
  }, [text]);
  return [reference, isClipped] as const;
}

/** Measures without the button and the end, and in one piece. Otherwise a text that was once clipped would stay so, for lack of their room. */
function overflows(element: HTMLElement): boolean {
  const whole = element.closest('.whole-text');
  const opener = whole?.querySelector('.text-opener');
  // Only a near miss is measured again, because each change of style costs a layout.
  if (whole && opener && element.scrollWidth < whole.clientWidth + opener.clientWidth)
    whole.classList.add('is-measured');
  const hasHiddenLine = element.scrollHeight > element.clientHeight + overhangPixelsMax;
  const result = element.scrollWidth > element.clientWidth || hasHiddenLine;
  whole?.classList.remove('is-measured');
  return result;
}

/** The dialog is not a child of the button, so that it keeps its text while the row of the button changes or leaves. */
function openText(parent: Element, { title, text, hasQuotes }: WholeTextProperties): void {
  const host = parent.appendChild(document.createElement('div'));
  function close(): void {
    render(null, host);
    host.remove();
  }
  function select(): string {
    getSelection()?.selectAllChildren(host.querySelector('pre') ?? host);
    return 'Selected: copy it yourself';
  }
  render(
    <ModalDialog title={title} closeLabel="Close" onClose={close}>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: not every browser lets the keyboard scroll a box without it. */}
      <pre class="text-whole" tabIndex={0} dir={hasQuotes ? 'ltr' : 'auto'}>
        {hasQuotes ? <Sentence text={text} /> : text}
      </pre>
      <div class="toolbar">
        <CopyButton label="Copy" text={text} onRefused={select} />
        <span class="panel-note">{formatAmount([...text].length, 'character')}</span>
      </div>
    </ModalDialog>,
    host,
  );
}
