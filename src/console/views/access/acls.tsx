import type { VNode } from 'preact';

import { aclWarnings } from '../../../admin/access_warnings.ts';
import { CLUSTER_RESOURCE, OPERATIONS, PATTERNS, PERMISSIONS, RESOURCE_TYPES } from '../../../admin/acl_words.ts';
import type { Acl } from '../../../admin/shapes/acls.ts';
import { quotedIfPadded } from '../../../base/visible_text.ts';
import { Change } from '../../parts/change.tsx';
import type { CommandLine } from '../../parts/command.tsx';
import { Opens } from '../../parts/dialog.tsx';
import { Choice, Field, useForm } from '../../parts/fields.tsx';
import { Badge, Empty, Warnings } from '../../parts/layout.tsx';
import { type Column, List, Table } from '../../parts/table.tsx';
import { Name } from '../../parts/text.tsx';
import { remove, send } from '../../state/api.ts';

export function Acls(): VNode {
  const action: Column<Acl> = {
    title: '',
    cell: (acl) => (
      <Opens look="danger" dialog={<DeleteAcl acl={acl} />}>
        Delete
      </Opens>
    ),
  };
  return (
    <List
      label="ACLs"
      path="/acls"
      columns={[...COLUMNS, action]}
      tools={
        <Opens look="primary" dialog={<CreateAcl />}>
          Create ACL
        </Opens>
      }
      empty={
        <Empty title="No ACLs">
          Create one to let a user read or write a topic. A consumer also needs to read its group.
        </Empty>
      }
    />
  );
}

const COLUMNS: Column<Acl>[] = [
  { title: 'Principal', sort: 'principal', cell: ({ principal }) => <Name of={quotedIfPadded(principal)} /> },
  {
    title: 'Operation',
    cell: ({ permission, operation }) => (
      <>
        <Badge tone={permission === 'allow' ? 'good' : 'bad'}>{permission}</Badge> {operation}
      </>
    ),
  },
  {
    title: 'Resource',
    sort: 'resourceName',
    cell: ({ resourceType, resourceName, pattern }) => (
      <>
        <span class="muted">
          {resourceType}
          {pattern === 'prefixed' && ' starting with'}
        </span>{' '}
        <Name of={quotedIfPadded(resourceName)} />
      </>
    ),
  },
  { title: 'Host', cell: ({ host }) => <Name of={quotedIfPadded(host)} /> },
];

function CreateAcl(): VNode {
  const [form, bind] = useForm({
    principal: 'User:',
    permission: 'allow',
    operation: 'read',
    resourceType: 'topic',
    resourceName: '',
    pattern: 'literal',
    host: '*',
  });
  const isCluster = form.resourceType === 'cluster';
  // With a pasted space, the ACL would look right and match nothing.
  const typed = Object.fromEntries(Object.entries(form).map(([key, text]) => [key, text.trim()]));
  // The owner of tokens is a principal. As in the command, a name alone stands for a user.
  if (form.resourceType === 'user') typed.resourceName = typed.resourceName.replace(/^[^:*]+$/, 'User:$&');
  const acl = (isCluster ? { ...typed, ...CLUSTER_RESOURCE } : typed) as Acl;
  const shown = aclWarnings(acl);
  async function create(_plan: undefined, warn: (warning: string) => void): Promise<void> {
    const { warnings } = await send<{ warnings: string[] }>('POST', '/acls', { acls: [acl] });
    warnings.filter((warning) => !shown.includes(warning)).forEach(warn);
  }
  return (
    <Change
      title="Create an ACL"
      verb="Create"
      command={{ verb: 'acl create', options: optionsOf(acl) }}
      run={create}
      done="Created the ACL"
    >
      <div class="columns">
        <Field label="Principal" hint="Such as User:alice" pattern={PRINCIPAL} required {...bind('principal')} />
        <Choice label="Permission" options={PERMISSIONS} {...bind('permission')} />
        <Choice label="Operation" options={OPERATIONS} {...bind('operation')} />
        <Choice label="Resource" options={RESOURCE_TYPES} {...bind('resourceType')} />
        {!isCluster && <Field label="Name" hint="* for all" required {...bind('resourceName')} />}
        {!isCluster && <Choice label="Pattern" options={PATTERNS} {...bind('pattern')} />}
        <Field label="Host" hint="An IP address, or * for all" required {...bind('host')} />
      </div>
      <Warnings of={shown} />
    </Change>
  );
}

function DeleteAcl({ acl }: { acl: Acl }): VNode {
  return (
    <Change
      title="Delete this ACL"
      verb="Delete"
      isDestructive
      command={{ verb: 'acl delete', options: optionsOf(acl) }}
      run={() => remove('/acls', acl)}
      done="Deleted the ACL"
    >
      <Table label="ACL" columns={COLUMNS} rows={[acl]} />
      <p>The change applies at once, also to clients that are connected.</p>
    </Change>
  );
}

function optionsOf({
  principal,
  operation,
  resourceType,
  resourceName,
  pattern,
  permission,
  host,
}: Acl): CommandLine['options'] {
  return {
    principal,
    operation,
    [resourceType === 'user' ? 'tokens-of' : resourceType]: resourceType === 'cluster' || resourceName,
    prefixed: pattern === 'prefixed',
    deny: permission === 'deny',
    host,
  };
}

const PRINCIPAL = { expression: '.+:.+', form: 'a principal with its type and a colon, such as User:alice' };
