/*
 * author.h
 *	  Commands of roles that have no part in the schema.
 */
#ifndef RP_SCHEMA_AUTHOR_H
#define RP_SCHEMA_AUTHOR_H

#include "postgres.h"

#include "nodes/nodes.h"

/* Return whether a role owns, or can create, an object of this database that outlasts a session. */
bool		rp_author_has_schema(Oid role);
/* ERROR if the role has none, and its command could fail on another node. */
void		rp_author_check(Oid role, Node *statement);

#endif							/* RP_SCHEMA_AUTHOR_H */
