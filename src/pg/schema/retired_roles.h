/*
 * retired_roles.h
 *	  DROP ROLE of another node, for a role on which something here depends.
 */
#ifndef RP_SCHEMA_RETIRED_ROLES_H
#define RP_SCHEMA_RETIRED_ROLES_H

#include "postgres.h"

#include "schema/line.h"

/* SQL condition: the row r of pg_roles is a retired role. */
#define RP_IS_RETIRED_ROLE "r.rolname ~ ('_dropped_' || r.oid || '$')"

/*
 * If `line` is a DROP ROLE, rename and disable each of its roles that cannot be dropped here. Call
 * this before the command runs. Raises an ERROR if its author may not drop such a role.
 */
void rp_roles_retire(const RpSchemaLine *line);

/* Rename and disable a role, with a WARNING. Checks no privilege. */
void rp_role_retire(Oid role);

#endif /* RP_SCHEMA_RETIRED_ROLES_H */
