/** Returns what the commands and the console say if a user's name means other clients in ACLs, or null. */
export function reservedNameWarning(name: string): string | null {
  if (name === '*') {
    return 'User:* means all users, so an ACL for this user would apply to everybody; choose another name';
  }
  if (name !== 'ANONYMOUS') return null;
  return 'User:ANONYMOUS also means clients without a login, so they and this user have the same rights';
}

/** Warns of a name of a new user that is reserved, or likely mistyped. */
export function nameWarnings(name: string): string[] {
  const reserved = reservedNameWarning(name);
  if (reserved !== null) return [reserved];
  const prefix = /^user:/i.exec(name)?.[0];
  if (prefix === undefined) return name === name.trim() ? [] : [`the space in "${name}" counts as a part of the name`];
  return [
    `${prefix} is a part of the name, so this user logs in as "${name}" and is "User:${name}" in ACLs; ` +
      `if you meant "${name.slice(prefix.length)}", delete the user and create it without ${prefix}`,
  ];
}
