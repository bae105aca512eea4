/** The dialogs that change a key. Each names the revision that the visitor has seen, and fails if there is a later one. */
import { useState } from 'preact/hooks';
import type { KeyDetails } from '../api/calls.ts';
import { linkToKey } from '../page/address.ts';
import { useAction } from '../page/live-answer.ts';
import { call, problemOf } from '../page/member-calls.ts';
import { Card, Problem } from '../parts/blocks.tsx';
import { Dialog } from '../parts/dialog.tsx';
import { Value } from '../parts/values.tsx';
import { type ByteString, bytesOfEdited, editable, escaped, unescaped } from '../text/byte-text.ts';

const CONFLICT = 409;

export interface KeyDraft {
  readonly key: ByteString;
  readonly value: ByteString;
  /** 0: the key is new. */
  readonly modRevision: number;
}

interface KeyDialogProps {
  readonly draft: KeyDraft;
  readonly onClose: () => void;
}

export function KeyEditor({ draft, onClose }: KeyDialogProps) {
  const [name, setName] = useState(escaped(draft.key));
  const [value, setValue] = useState(() => editable(draft.value));
  const [conflict, setConflict] = useState<KeyDetails & { readonly key: ByteString }>();
  const { isBusy, problem, run } = useAction();
  const isNew = draft.modRevision === 0;
  const key = unescaped(name);
  const theirs = conflict?.key === key ? conflict : undefined;
  const save = async (modRevision: number): Promise<void> => {
    try {
      await call('putKey', { key, value: bytesOfEdited(value), modRevision });
    } catch (error) {
      if (problemOf(error).status === CONFLICT)
        setConflict({ ...(await call('key', { key, revision: 0 })), key });
      throw error;
    }
    if (isNew) location.assign(linkToKey(key));
    onClose();
  };
  // Not in the place of "Save", so that a double click cannot overwrite.
  const replace = (
    <button
      type="button"
      class="danger"
      disabled={isBusy}
      onClick={() => run(() => save(theirs?.record?.modRevision ?? 0))}
    >
      Replace with mine
    </button>
  );
  return (
    <Dialog
      title={isNew ? 'New key' : `Edit ${name}`}
      confirm={
        <button type="submit" class="primary" disabled={isBusy || theirs !== undefined}>
          Save
        </button>
      }
      aside={theirs && replace}
      onSubmit={() => run(() => save(draft.modRevision))}
      onClose={onClose}
    >
      {isNew && (
        <label>
          Key
          <input
            class="key"
            required
            spellcheck={false}
            autocapitalize="off"
            value={name}
            onInput={(event) => setName(event.currentTarget.value)}
          />
        </label>
      )}
      <label>
        {value.form === 'escaped' ? 'Value (\\xNN stands for one byte)' : 'Value'}
        <textarea
          rows={10}
          spellcheck={false}
          autocapitalize="off"
          value={value.text}
          onInput={(event) => setValue({ ...value, text: event.currentTarget.value })}
        />
      </label>
      <Problem problem={problem} />
      {theirs && (
        <Card title={theirs.record ? 'The value now' : 'The key is deleted now'}>
          {theirs.record && <Value bytes={theirs.record.value} />}
        </Card>
      )}
    </Dialog>
  );
}

export function KeyDeletion({ draft: { key, modRevision }, onClose }: KeyDialogProps) {
  const { isBusy, problem, run } = useAction();
  return (
    <Dialog
      title={`Delete ${escaped(key)}?`}
      confirm={
        <button type="submit" class="danger" disabled={isBusy || problem?.status === CONFLICT}>
          Delete
        </button>
      }
      onSubmit={() => run(() => call('deleteKey', { key, modRevision }).then(onClose))}
      onClose={onClose}
    >
      <p>You can restore its value from the history until the next compaction.</p>
      <Problem problem={problem} />
    </Dialog>
  );
}
