/*
 * identities.h
 *	  Ensures that the names in a command denote the same roles on another node.
 */
#ifndef RP_SCHEMA_ROLES_IDENTITIES_H
#define RP_SCHEMA_ROLES_IDENTITIES_H

#include "postgres.h"

#include "schema/entry.h"

/* The setting that has the generation of a role. It is stored in the databases of the group. */
#define RP_GENERATION_SETTING "replp2p.generation"

/*
 * Describe the author of a command and the roles that it names, for RpSchemaEntry.roles. author may
 * be InvalidOid. For a command about roles, call this before it runs.
 */
Datum rp_identities_of(Node *statement, Oid author);

/*
 * Raise an ERROR with a hint if a name in a command of another node denotes another role here.
 * Creates a role for the first superuser of the origin, if this server has none of that name.
 */
void rp_identities_require(const RpSchemaEntry *entry);

/* Return the generation with which a role is marked, or 0. */
int32 rp_generation_of(Oid role);

/* After CREATE ROLE, RENAME or RESET ALL in `entry`, mark the role with its generation. */
void rp_generation_mark(const RpSchemaEntry *entry);

#endif /* RP_SCHEMA_ROLES_IDENTITIES_H */
