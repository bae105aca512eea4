/** The newest entries of every member's log, one member a row, and what each has applied. */
import type { DrawnCluster, ShownMember } from '../engine/shown-cluster.ts';
import { roundStyle } from './format.ts';

export function LogTable({ cluster, columns = 7 }: { cluster: DrawnCluster; columns?: number }) {
  const { members } = cluster;
  const last = Math.max(columns, ...members.map(({ lastIndex }) => lastIndex));
  const indexes = Array.from({ length: columns }, (_, i) => last - columns + 1 + i);
  return (
    <table class="logs" aria-label="Logs">
      <thead>
        <tr>
          <th scope="col">Log</th>
          {indexes.map((index) => (
            <th key={index} scope="col">
              {index}
            </th>
          ))}
          <th scope="col">Applied</th>
        </tr>
      </thead>
      <tbody>
        {members.map((member) => {
          const state = cluster.stateOf(member.place);
          return (
            <tr key={member.place} data-condition={member.condition}>
              <th scope="row">m{member.place}</th>
              {indexes.map((index) => (
                <Cell key={index} cluster={cluster} member={member} index={index} />
              ))}
              <td class="applied" title={state}>
                {state || '–'}
              </td>
            </tr>
          );
        })}
      </tbody>
    </table>
  );
}

function Cell({ cluster, member, index }: { cluster: DrawnCluster; member: ShownMember; index: number }) {
  if (index <= member.trimmedIndex)
    return (
      <td class="empty" title="In the snapshot">
        …
      </td>
    );
  const cell = cluster.cell(member.place, index);
  if (cell === undefined) return <td class="empty" />;
  const { entry, epoch, committed } = cluster.words;
  const title = `${cell.text} (${entry} ${index}, ${epoch} ${cell.round}, ${cell.isCommitted ? '' : 'not known to be '}${committed})`;
  return (
    <td class="entry" data-committed={cell.isCommitted} style={roundStyle(cell.round)} title={title}>
      {cell.text}
    </td>
  );
}
