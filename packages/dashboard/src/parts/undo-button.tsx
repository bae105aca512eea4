/** Takes a prefix, subtree or folder back to an earlier moment. It shows the changes first. */
import { useState } from 'preact/hooks';
import type { ShownUndo, UndoKindName } from '../api/calls.ts';
import { useAction } from '../page/live-answer.ts';
import { call } from '../page/member-calls.ts';
import { unescaped } from '../text/byte-text.ts';
import { countText } from '../text/quantities.ts';
import { Problem } from './blocks.tsx';
import { Dialog } from './dialog.tsx';
import { Table } from './table.tsx';

interface UndoProps {
  readonly kind: UndoKindName;
  /** The first suggestion, as the user would type it. */
  readonly path: string;
  readonly digest?: string;
}

export function UndoButton(props: UndoProps) {
  const [isOpen, setOpen] = useState(false);
  return (
    <>
      <button type="button" onClick={() => setOpen(true)}>
        Undo…
      </button>
      {isOpen && <UndoDialog {...props} onClose={() => setOpen(false)} />}
    </>
  );
}

function UndoDialog({ kind, path, digest = '', onClose }: UndoProps & { readonly onClose: () => void }) {
  const { isBusy, problem, run } = useAction();
  const [asked, ask] = useState({ path, at: '10m ago' });
  const [preview, setPreview] = useState<ShownUndo>();
  const [done, setDone] = useState<ShownUndo>();
  const submit = () =>
    run(async () => {
      const request = { path: unescaped(asked.path), digest };
      const zone = new Intl.DateTimeFormat().resolvedOptions().timeZone;
      setPreview(undefined);
      if (!preview?.total)
        return setPreview(await call(`${kind}UndoPreview`, { ...request, at: asked.at, zone }));
      const { position, now, total } = preview;
      setDone(await call(`${kind}Undo`, { ...request, at: `${position}`, now, total }));
    });
  const field = (name: keyof typeof asked, label: string) => (
    <label>
      {label}
      <input
        required
        readOnly={isBusy}
        spellcheck={false}
        autocapitalize="off"
        value={asked[name]}
        onInput={(event) => {
          ask({ ...asked, [name]: event.currentTarget.value });
          setPreview(undefined);
        }}
      />
    </label>
  );
  const confirm = (
    <button type="submit" class={preview?.total ? 'danger' : 'primary'} disabled={isBusy}>
      {done ? 'Close' : preview?.total ? 'Make these changes' : 'Show the changes'}
    </button>
  );
  return (
    <Dialog
      title={`Undo changes to ${kind}`}
      confirm={confirm}
      onSubmit={done ? onClose : submit}
      onClose={onClose}
    >
      {done ? (
        <Outcome {...done} />
      ) : (
        <>
          {field('path', kind === 'keys' ? 'Prefix' : 'Path')}
          {field('at', 'Back to (an age, a time or a revision)')}
        </>
      )}
      {preview && <Changes {...preview} />}
      <Problem problem={problem} />
    </Dialog>
  );
}

function Changes({ moment, counts, examples }: ShownUndo) {
  const sums = Object.entries(counts).map(([effect, count]) => `${countText(count)} to ${effect}`);
  return (
    <>
      <p>
        Going back to {moment}: {sums.join(', ')}.
      </p>
      <Table
        rows={examples}
        columns={[
          { title: 'Change', cell: ({ effect }) => effect },
          { title: 'First names', kind: 'wide', cell: ({ name }) => <span class="key">{name}</span> },
        ]}
      />
    </>
  );
}

function Outcome({ total, left, now }: ShownUndo) {
  return (
    <>
      <p>
        Made {countText(total - left.length)} of {countText(total)} changes. To undo them, go back to{' '}
        <code>{now}</code>.
      </p>
      {left.length > 0 && <p>Others have changed or locked the rest meanwhile, such as {left[0]}.</p>}
    </>
  );
}
