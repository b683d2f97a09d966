/*
 * author.h
 *	  Restricts the schema changes of roles that own no tables.
 */
#ifndef RP_SCHEMA_AUTHOR_H
#define RP_SCHEMA_AUTHOR_H

#include "postgres.h"

#include "nodes/nodes.h"

/* Which permanent objects a role owns in this database, or can create. */
typedef enum RpShare
{
	RP_SHARE_NONE = 0,
	RP_SHARE_LOOSE, /* only views and functions */
	RP_SHARE_TABLES /* tables, or other objects on which rows can depend */
} RpShare;

RpShare rp_author_share(Oid role);
/*
 * ERROR if the command of a role with this share could disturb other nodes. blocks: if the command
 * failed on another node, later rows would have to wait for it.
 */
void rp_author_check(Oid role, RpShare share, Node *statement, bool blocks);

#endif /* RP_SCHEMA_AUTHOR_H */
