/** What is registered at an agent: services, checks and maintenance, each in the form in which a member takes it again. */
import type { CatalogueCheck, CatalogueService } from '@synod/coordination';
import { plain } from '@synod/coordination/state/plain-name.ts';
import { JsonFields, plainName } from '../calls/json.ts';
import { type CheckContext, singleCheckOf } from '../catalogue/check-definition.ts';
import { maintenanceCheck } from '../catalogue/maintenance.ts';
import { registrationOf } from '../catalogue/service-definition.ts';

/** Stored as JSON. */
export interface HostRegistration {
  readonly kind: 'service' | 'check' | 'maintenance';
  readonly id: string;
  /** The service that it is, or belongs to. Empty: it belongs to the node. */
  readonly serviceId: string;
  /** As in Consul's API, with names as `plainName` gives them. That of a service has no checks. */
  readonly definition: Readonly<Record<string, unknown>>;
  /** File and line. Undefined: it came by the API. */
  readonly origin?: string;
  /** From a file: the token to register it with. */
  readonly token?: string | undefined;
}

/** Maintenance is a check in the catalogue. */
export function keyOf({ kind, id }: Pick<HostRegistration, 'kind' | 'id'>): string {
  return `${kind === 'service' ? kind : 'check'} ${plain(id)}`;
}

/** The service, and then its checks. @throws ConsulError */
export function serviceRegistrations(
  given: unknown,
  scriptRefusal: string | undefined,
): readonly HostRegistration[] {
  const fields = new JsonFields(given);
  const { service, checks } = registrationOf(fields, contextOf('', scriptRefusal));
  const { check: single, checks: several, token: _, ...definition } = withPlainNames(given);
  const written = [single ?? [], several ?? []].flat().filter((one) => !new JsonFields(one).isBlank);
  const token = fields.text('Token');
  return [
    { kind: 'service', id: service.id, serviceId: service.id, definition, token },
    ...checks.map(({ id, name }, at) =>
      checkRegistration(
        { token, ...withPlainNames(written[at]), checkid: id, name, serviceid: service.id },
        scriptRefusal,
      ),
    ),
  ];
}

/** @throws ConsulError */
export function checkRegistration(given: unknown, scriptRefusal: string | undefined): HostRegistration {
  const fields = new JsonFields(given);
  const { id, serviceId } = singleCheckOf(fields, contextOf('', scriptRefusal));
  const { token: _, ...definition } = withPlainNames(given);
  return { kind: 'check', id, serviceId, definition, token: fields.text('Token') };
}

export function maintenanceRegistration(serviceId: string, reason: string): HostRegistration {
  return {
    kind: 'maintenance',
    id: maintenanceCheck('', serviceId, reason).id,
    serviceId,
    definition: { reason },
  };
}

/** What the catalogue should have for a service. */
export function serviceFacts({ definition }: HostRegistration, node: string): CatalogueService {
  return registrationOf(new JsonFields(definition), contextOf(node)).service;
}

/** What the catalogue should have for a check or maintenance, apart from results. */
export function checkFacts({ kind, serviceId, definition }: HostRegistration, node: string): CatalogueCheck {
  return kind === 'maintenance'
    ? maintenanceCheck(node, serviceId, String(definition['reason']))
    : singleCheckOf(new JsonFields(definition), contextOf(node));
}

function contextOf(node: string, scriptRefusal?: string): CheckContext {
  return { node, home: '', localhost: 'runner', scriptRefusal };
}

function withPlainNames(given: unknown): Record<string, unknown> {
  return Object.fromEntries(
    Object.entries(given as object).flatMap(([name, value]) =>
      value === null ? [] : [[plainName(name), value]],
    ),
  );
}
