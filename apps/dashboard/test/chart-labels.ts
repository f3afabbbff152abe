// Records the labels that the charts draw. They are on a canvas, so no locator finds them.
import type { Page } from 'playwright-core';

/** A label, measured in CSS pixels. */
interface ChartLabel {
  readonly text: string;
  readonly fontSize: number;
  /** Distance to the nearer side of the chart. It is negative if the label is cut off. */
  readonly margin: number;
}

/** Starts to record. Returns a function that returns the labels drawn since then. */
export async function recordChartLabels(page: Page): Promise<() => Promise<readonly ChartLabel[]>> {
  const labels = await page.evaluateHandle(() => {
    const drawn: ChartLabel[] = [];
    const { fillText } = CanvasRenderingContext2D.prototype;
    CanvasRenderingContext2D.prototype.fillText = function (text, x, y) {
      const { actualBoundingBoxLeft: left, actualBoundingBoxRight: right } = this.measureText(text);
      drawn.push({
        text,
        fontSize: Number.parseFloat(this.font) / devicePixelRatio,
        margin: Math.min(x - left, this.canvas.width - x - right) / devicePixelRatio,
      });
      fillText.call(this, text, x, y);
    };
    return drawn;
  });
  return () => labels.jsonValue();
}
