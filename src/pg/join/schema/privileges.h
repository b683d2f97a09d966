/*
 * privileges.h
 *	  When a join executes GRANT and REVOKE.
 */
#ifndef RP_JOIN_SCHEMA_PRIVILEGES_H
#define RP_JOIN_SCHEMA_PRIVILEGES_H

#include "postgres.h"

#include "nodes/parsenodes.h"

/* The GRANT and REVOKE statements of a script that have not run yet. */
typedef struct RpPrivileges
{
	const List *statements; /* the script, as RpJoinStatement * */
	List *pending;          /* positions in statements */
	int after_schemas;      /* position before which all schemas have got their owners */
} RpPrivileges;

/* Prepare for a script, which is a list of RpJoinStatement *. */
void rp_join_privileges_begin(RpPrivileges *privileges, const List *statements);
/*
 * Return the statements to execute at a position of the script: the GRANT and REVOKE statements
 * that have become possible, and then the statement at this position unless it has run already.
 * Call this for each position in turn.
 */
List *rp_join_privileges_next(RpPrivileges *privileges, int position);

#endif /* RP_JOIN_SCHEMA_PRIVILEGES_H */
