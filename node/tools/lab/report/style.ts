/**
 * The report's style sheet. The font size scales with the window, for projectors. States differ in
 * brightness or pattern as well as hue, for printing and for color-blind readers.
 */
import { type Html, html } from './html.ts';

const COLORS = html`
  :root {
    color-scheme: light dark;
    --page: #f5f4f0; --card: #fff; --text: #1b2129; --soft: #535d6a; --rule: #dddcd6;
    --good: #14703c; --good-bg: #e0f2e6; --bad: #b9251c; --bad-bg: #fce7e4;
    --warning: #7d5200; --warning-bg: #fcf0d0; --amber: #f6c453;
    --blue: #1f56c2; --blue-bg: #cfdff9; --grey: #4a525d; --grey-bg: #e6e8eb;
  }
  @media screen and (prefers-color-scheme: dark) {
    :root {
      --page: #11151a; --card: #1b2129; --text: #e9ecf0; --soft: #a5afbc; --rule: #333c48;
      --good: #6ed596; --good-bg: #173626; --bad: #ff8f85; --bad-bg: #46211f;
      --warning: #f0c463; --warning-bg: #3b3014; --amber: #e0af42;
      --blue: #86b2ff; --blue-bg: #274069; --grey: #05070a; --grey-bg: #303945;
    }
  }
  .good { --tone: var(--good); --bg: var(--good-bg) }
  .bad { --tone: var(--bad); --bg: var(--bad-bg) }
  .warning { --tone: var(--warning); --bg: var(--warning-bg) }
  .plain { --tone: var(--text) }
`;

const PAGE = html`
  * { box-sizing: border-box; margin: 0; min-width: 0 }
  html { font: clamp(95%, 1.1vw, 200%) / 1.45 system-ui, sans-serif; print-color-adjust: exact }
  body { background: var(--page); color: var(--text); overflow-wrap: break-word }
  main { max-width: 82rem; margin: auto; padding: 1.6rem clamp(.7rem, 3vw, 2.5rem) 4rem }
  main > section { margin-top: 2rem }
  main > section > p { margin: .1rem 0 .7rem; max-width: 62rem }
  h1 { font-size: clamp(1.6rem, 4vw, 2.3rem); line-height: 1.15; margin: .3rem 0 .6rem }
  h2 { font-size: 1.25rem }
  h3 { font-size: 1rem }
  ul, ol { list-style: none; padding: 0 }
  small { display: block; font-size: .75rem }
  .soft, small, dd, th, .lines { color: var(--soft) }
  .lesson { max-width: 62rem; margin-bottom: .5rem }
  .card { background: var(--card); border: 1px solid var(--rule); border-radius: .6rem;
    padding: .9rem clamp(.6rem, 2vw, 1.1rem) }
  .outcome { display: flex; flex-wrap: wrap; align-items: baseline; gap: 0 1rem;
    margin: 1rem 0 .8rem; padding: .7rem 1.1rem; border-radius: .6rem; background: var(--bg) }
  .outcome b, .headline { color: var(--tone); font-size: 1.2rem; font-weight: 700 }
  .answers { display: grid; gap: .8rem; margin-top: 2rem }
  .answers h2 { font-size: .9rem; font-weight: 600; color: var(--soft) }
  .headline { line-height: 1.25; margin: .15rem 0 .5rem }
  .lines { font-size: .87rem }
  .lines li { margin-top: .3rem }
  summary { cursor: pointer; color: var(--blue); font-size: .9rem; padding: .5rem 0 .2rem }
  .promise { display: grid; gap: .3rem 1rem }
  .promise + .promise { border-top: 1px solid var(--rule); margin-top: .7rem; padding-top: .7rem }
  .promise > :first-child { width: 6.2rem; text-align: center }
  .verdict { display: block; border-radius: 1rem; color: var(--tone); background: var(--bg) }
  .story li { display: grid; grid-template-columns: 3.8rem 1fr; gap: .9rem; padding: .15rem 0;
    color: var(--tone) }
  .story .soft { text-align: right }
  .table, .scroll { overflow-x: auto }
  table { width: 100%; border-collapse: collapse; font-variant-numeric: tabular-nums }
  th { font-size: .85rem; font-weight: 600 }
  th, td { text-align: left; vertical-align: top; padding: .35rem .5rem }
  td { border-top: 1px solid var(--rule) }
  .figures td { white-space: nowrap }
  .figures tr > * + * { text-align: right }
  pre { font: .9rem / 1.5 ui-monospace, monospace; white-space: pre-wrap }
  .command { user-select: all; font-size: 1rem }
  dl { display: grid; grid-template-columns: repeat(auto-fill, minmax(18rem, 1fr));
    gap: .8rem 2rem; font-size: .9rem }
  dt { font-weight: 600 }
  @media (max-width: 40rem) { table, .lane .name { font-size: .78rem } }
  @media (min-width: 40rem) {
    .answers { grid-template-columns: 1fr 1fr }
    .promise { grid-template-columns: auto 1fr }
  }
  @media (min-width: 68rem) { .answers { grid-template-columns: repeat(4, 1fr) } }
  @media print { section { break-inside: avoid } fieldset { visibility: hidden } }
`;

/** A part of a label that does not fit is hidden: it wraps below `::before`, and is clipped. */
const TIMELINE = html`
  fieldset { display: flex; justify-content: end; gap: .9rem; border: 0; padding: 0 0 .6rem;
    font-size: .85rem; color: var(--soft) }
  legend { float: left }
  .timeline:has(#zoom4:checked) .lanes { width: 400% }
  .timeline:has(#zoom16:checked) .lanes { width: 1600% }
  .timeline:has(#zoom4:checked, #zoom16:checked) .fine { display: block }
  .group { margin-bottom: .7rem }
  .lane { display: grid; grid-template-columns: clamp(5.8rem, 12vw, 9rem) 1fr }
  .name { position: sticky; left: 0; z-index: 1; display: grid; align-content: center;
    background: var(--card); font-size: .85rem; line-height: 1.15; padding-right: .4rem;
    overflow-wrap: anywhere }
  .track { position: relative; min-height: 1.85rem; overflow: clip }
  .bar { position: absolute; top: calc(50% - .8rem); height: 1.6rem; min-width: 2px; display: flex;
    flex-wrap: wrap; overflow: clip; border-radius: .2rem; font-size: .8rem; line-height: 1.6rem;
    box-shadow: -1px 0 var(--card); container-type: inline-size }
  .bar::before { content: ""; width: 1px; height: 100% }
  .bar span { white-space: pre; padding: 0 .3rem }
  .bar span + span { margin-left: -.6rem }
  .bar i { font-style: normal }
  @container (width < 3.8rem) { .bar .board { display: none } }
  @container (width < 9rem) { .bar .boards { display: none } }
  .bar.underline { top: calc(50% + .58rem); height: .22rem; border-radius: 0 }
  .bar.breach { width: 1.2rem !important; margin-left: -.6rem }
  .fault, .breach { background: var(--bad); color: var(--card); font-weight: 600 }
  .breach { clip-path: polygon(50% 0, 100% 50%, 50% 100%, 0 50%) }
  .leading { background: var(--blue); color: var(--card); font-weight: 600 }
  .following { background: var(--blue-bg) }
  .observing { outline: 2px solid var(--blue-bg); outline-offset: -2px }
  .waiting { background: var(--amber); color: #1b2129 }
  .looking { background: var(--warning-bg); outline: 1px solid var(--amber); outline-offset: -1px }
  .off { background: var(--grey); color: #fff }
  .stopped { background: #69727e; color: #fff }
  .connected { background: var(--good-bg) }
  .note { border-left: 3px solid var(--soft); border-radius: 0; color: var(--soft) }
  .note span { flex: 1; overflow: clip; text-overflow: ellipsis }
  .label { pointer-events: none }
  .silent {
    background: repeating-linear-gradient(135deg, var(--grey-bg) 0 4px, var(--card) 0 7px) }
  .writes { display: block; width: 100%; height: 3rem; fill: var(--good); opacity: .7 }
  .axis { position: relative; height: 1.5rem; border-top: 1px solid var(--soft) }
  .tick { position: absolute; border-left: 1px solid var(--soft); padding: .15rem .2rem 0;
    font-size: .75rem; color: var(--soft); white-space: nowrap }
  .fine { display: none }
  .legend { display: flex; flex-wrap: wrap; gap: .2rem 1.1rem; margin-top: .5rem; font-size: .8rem }
  .legend i { display: inline-block; width: 1.1rem; height: .8rem; margin-right: .4rem;
    border-radius: .15rem; vertical-align: -.1rem }
`;

const FIGURES = html`
  .curves { display: grid; grid-template-columns: 3.4rem 1fr; gap: .7rem 0; margin-top: .6rem }
  .curves svg { width: 100%; height: 14rem; overflow: visible }
  .curves path { fill: none; stroke: currentColor; stroke-width: .13rem;
    vector-effect: non-scaling-stroke }
  .curve0 { color: var(--blue); background: currentColor }
  .curve1 { color: #dd6b20; background: currentColor }
  .curve2 { color: var(--good); background: currentColor }
  .values { position: relative; font-size: .8rem; color: var(--soft) }
  .values span { position: absolute; right: .5rem; translate: 0 -50% }
  .step { display: grid; gap: 0 1rem; font-size: .87rem; color: var(--soft) }
  .step p { align-self: center }
  .step.stressed { color: var(--blue); font-weight: 700 }
  .parties { display: flex; gap: .3rem; text-align: center; color: var(--text) }
  .parties b { flex: 1; padding: .3rem 0; border-radius: .3rem; background: var(--grey-bg) }
  .parties b:has(small) { background: var(--bad-bg); color: var(--bad) }
  .parties small { color: inherit; font-weight: 400 }
  .absent { position: absolute; height: 100%;
    background: repeating-linear-gradient(135deg, var(--bad-bg) 0 4px, var(--card) 0 8px) }
  .lifelines { position: relative; min-height: 2.2rem; container-type: inline-size;
    background: linear-gradient(90deg, transparent calc(50% - 1px), var(--rule) 0 calc(50% + 1px),
      transparent 0) 0 0 / calc(100% / var(--parties)) }
  .arrow { position: absolute; top: .2rem; border-bottom: 2px solid; text-align: center;
    white-space: nowrap }
  .arrow span { background: var(--card) }
  .arrow::after { content: ""; position: absolute; bottom: calc(-.3rem - 1px);
    border-block: .3rem solid transparent }
  .right::after { right: -1px; border-left: .6rem solid }
  .left::after { left: -1px; border-right: .6rem solid }
  .decision { position: absolute; top: .35rem; padding: 0 .5rem; border: 2px solid;
    border-radius: 1rem; background: var(--card); white-space: nowrap }
  .sent { min-height: 3rem }
  .sent .arrow { top: 2.35rem }
  .sent .arrow::before { content: ""; position: absolute; bottom: 0; height: .6rem;
    border-left: 2px solid }
  .sent .right::before { left: -1px }
  .sent .left::before { right: -1px }
  .election + .election { border-top: 1px solid var(--rule) }
  .election > summary { color: inherit; font-size: 1rem; padding: .5rem 0 }
  .election .messages, .election > .lines { margin: .6rem 0 }
  @media (max-width: 50rem) { .step { font-size: .75rem; text-align: center; margin: .6rem 0 } }
  @media (min-width: 50rem) { .step { grid-template-columns: 1fr 1fr } }
`;

export const STYLE: Html = html`${[COLORS, PAGE, TIMELINE, FIGURES]}`;
