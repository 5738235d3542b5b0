/** Loads `plot.ts`, a separate script, because uPlot is nearly as large as the rest of the page. */
import { signal } from '@preact/signals';

type PlotModule = typeof import('./plot.ts');

/** bundle-web-ui.js defines `PLOT_SCRIPT` (a URL). That script sets the global `picketPlot`. */
declare const PLOT_SCRIPT: string;
declare const picketPlot: PlotModule;

export const plotModule = signal<PlotModule | 'loading' | 'failed' | null>(null);

/** Tries again if the last attempt failed. */
export function loadPlot(): void {
  if (plotModule.peek() !== null && plotModule.peek() !== 'failed') return;
  plotModule.value = 'loading';
  const script = document.createElement('script');
  script.src = PLOT_SCRIPT;
  script.onload = () => {
    plotModule.value = picketPlot;
  };
  script.onerror = () => {
    script.remove();
    plotModule.value = 'failed';
  };
  document.head.append(script);
}
