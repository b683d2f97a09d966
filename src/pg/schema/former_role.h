/*
 * former_role.h
 *	  CREATE ROLE of another node, for a role that could not be dropped here.
 */
#ifndef RP_SCHEMA_FORMER_ROLE_H
#define RP_SCHEMA_FORMER_ROLE_H

#include "postgres.h"

#include "schema/line.h"

/*
 * If the command in `line` creates a role whose DROP ROLE has failed here, return the OID of that
 * former role. Otherwise return InvalidOid. Raises an ERROR if the former role cannot be replaced,
 * because later commands would give it the rights of the new one.
 */
Oid rp_former_role(const RpSchemaLine *line);

/* Before the command runs: rename and disable the former role, and forget its failed DROP ROLE. */
void rp_former_role_retire(const RpSchemaLine *line, Oid former);

#endif /* RP_SCHEMA_FORMER_ROLE_H */
