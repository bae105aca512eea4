/** Asks all members about their namespaces, for `synod namespace list` and the dashboard. */

import { placementsModule } from '@synod/coordination';
import { askAll, type Question } from '@synod/coordination/control/questions.ts';
import { namespacesModule } from '@synod/coordination/namespaces/namespaces-module.ts';
import type { ListedNamespace } from '@synod/dashboard/glance/namespace-list.ts';
import type { NamespaceParts } from './namespace-parts.ts';
import { ABOUT_KEPT } from './namespace-questions.ts';

const { compare } = new Intl.Collator('en', { numeric: true });

export async function listNamespaces(around: NamespaceParts): Promise<ListedNamespace[]> {
  const { host, cluster } = around;
  const namespaces = cluster.state(namespacesModule).list();
  if (namespaces.length === 0) return [];
  const answers = await askMembers(around, ABOUT_KEPT, { kind: 'report' });
  const founded = host.groups.list().map(({ name }) => name);
  return namespaces.map(({ root, stage, quotaBytes, ...namespace }) => {
    const { group, port } = namespace;
    const reports = answers.map(({ name, answer }) => ({
      name,
      ...answer?.find((one) => one.group === group),
    }));
    const copies = reports.flatMap(({ copy }) => copy ?? []).sort((a, b) => b.revision - a.revision);
    const late = reports.filter(
      (one) => !(one.isReady && one.port === port && one.rootEdition === (root?.edition ?? 0)),
    );
    const isServing = copies.length > 0 && late.length === 0;
    const hosts = founded.includes(group) ? host.groups.hostsOf(group) : [];
    const { storeBytesMax } = host.config;
    return {
      ...namespace,
      copies: cluster.state(placementsModule).copiesOf(group),
      quotaBytes: quotaBytes || (Number.isFinite(storeBytesMax) ? storeBytesMax : 0),
      state: stage !== 'serving' ? 'restoring' : isServing ? 'serving' : 'opening',
      awaited: copies.length > 0 && late.length < reports.length ? late.map(({ name }) => name) : [],
      hosts: hosts.map((id) => cluster.directory.member(id)?.name || id).sort(compare),
      urls: reports.flatMap(({ urls = [] }) => urls),
      ...copies[0],
      problems: reports.flatMap(({ name, portProblem }) => (portProblem ? `${name} ${portProblem}` : [])),
    };
  });
}

/** The answers of the members that run, by their names. Undefined: a member is late, or starts. */
export async function askMembers<Input, Answer>(
  { host, cluster }: NamespaceParts,
  question: Question<Input, Answer>,
  input: NoInfer<Input>,
): Promise<{ readonly name: string; readonly answer: Answer | undefined }[]> {
  const reached = cluster.directory.list().filter(({ id }) => host.reaches(id));
  const answers = await askAll(host, reached, question, input);
  return reached
    .map(({ id, name }) => ({ name, answer: answers.get(id) }))
    .sort((a, b) => compare(a.name, b.name));
}
