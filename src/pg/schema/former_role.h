/*
 * former_role.h
 *	  CREATE ROLE of another node, for a role that could not be dropped here.
 */
#ifndef RP_SCHEMA_FORMER_ROLE_H
#define RP_SCHEMA_FORMER_ROLE_H

#include "postgres.h"

#include "schema/line.h"

/*
 * If the command in `line` gives a role the name of one whose DROP ROLE has failed here, return the
 * OID of that former role. Return InvalidOid if there is none, or if it cannot be retired.
 */
Oid rp_former_role(const RpSchemaLine *line);

/* Before the command runs: rename and disable the former role, and forget its failed DROP ROLE. */
void rp_former_role_retire(const RpSchemaLine *line, Oid former);

#endif /* RP_SCHEMA_FORMER_ROLE_H */
