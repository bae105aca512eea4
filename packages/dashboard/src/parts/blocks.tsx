/** The building blocks of all views. */
import type { ComponentChildren } from 'preact';
import type { ClusterFinding } from '../glance/diagnosis.ts';
import type { LiveAnswer } from '../page/live-answer.ts';
import { Icon, type IconName } from './icon.tsx';

interface Parent {
  readonly children?: ComponentChildren;
}

export type BadgeTone = ClusterFinding['tone'] | 'accent' | 'plain';

export function Heading({
  title,
  about,
  children,
}: Parent & { readonly title: string; readonly about: string }) {
  return (
    <header class="heading">
      <div>
        <h1>{title}</h1>
        <p class="muted">{about}</p>
      </div>
      {children && <div class="tools">{children}</div>}
    </header>
  );
}

export function Card({
  title,
  tools,
  children,
}: Parent & { readonly title?: ComponentChildren; readonly tools?: ComponentChildren }) {
  return (
    <section class="card">
      {title && (
        <header>
          <h2>{title}</h2>
          <div class="tools">{tools}</div>
        </header>
      )}
      {children}
    </section>
  );
}

export function Badge({ tone = 'plain', children }: Parent & { readonly tone?: BadgeTone }) {
  return <span class={`badge ${tone}`}>{children}</span>;
}

export function Notice({
  tone,
  fact,
  advice,
  children,
}: Parent & Omit<ClusterFinding, 'advice'> & { readonly advice?: string }) {
  return (
    <div class={`notice ${tone}`} role={tone === 'bad' ? 'alert' : 'status'}>
      <Icon name={tone} />
      <p>
        <strong>{fact}</strong> {advice && <Prose text={advice} />} {children}
      </p>
    </div>
  );
}

export function Problem({ problem }: { readonly problem: Error | undefined }) {
  return problem === undefined ? null : <Notice tone="bad" fact={problem.message} />;
}

/** Text with commands between backticks. */
export function Prose({ text }: { readonly text: string }) {
  return <>{text.split('`').map((part, at) => (at % 2 === 0 ? part : <code>{part}</code>))}</>;
}

export function Empty({
  icon,
  title,
  hint,
}: {
  readonly icon: IconName;
  readonly title: string;
  readonly hint: string;
}) {
  return (
    <div class="empty">
      <Icon name={icon} />
      <strong>{title}</strong>
      <p class="muted">
        <Prose text={hint} />
      </p>
    </div>
  );
}

export function Loaded<Answer>({
  from: { answer, problem },
  children,
}: {
  readonly from: LiveAnswer<Answer>;
  readonly children: (answer: Answer) => ComponentChildren;
}) {
  // The frame says once for all calls that the member does not answer.
  const isToldAbove = problem?.status === 0 && answer !== undefined;
  return (
    <>
      {!isToldAbove && <Problem problem={problem} />}
      {answer !== undefined && children(answer)}
      {answer === undefined && problem === undefined && <p class="loading muted">Loading …</p>}
    </>
  );
}

/** Named values in a row. Tiles are the large form. */
export function Facts({
  of,
  form = 'facts',
}: {
  readonly of: Readonly<Record<string, ComponentChildren>>;
  readonly form?: 'facts' | 'tiles';
}) {
  return (
    <dl class={form}>
      {Object.entries(of).map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}
