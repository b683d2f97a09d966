/*
 * local_extensions.h
 *	  Other extensions whose own tables describe one node, and so are excluded.
 */
#ifndef RP_TABLES_LOCAL_EXTENSIONS_H
#define RP_TABLES_LOCAL_EXTENSIONS_H

#include "postgres.h"

#include "nodes/pg_list.h"

typedef struct RpLocalExtension
{
	const char *name;
	const char *problem; /* as for errmsg() */
	const char *hint;
} RpLocalExtension;

/* Return whether an extension is one of these. It may be InvalidOid. */
bool rp_extension_is_local(Oid extension);
/* Return those that this database has: const RpLocalExtension *. */
List *rp_local_extensions(void);
/* Exclude their tables, and warn of each extension. Called when a group is created. */
void rp_local_extensions_exclude(void);

#endif /* RP_TABLES_LOCAL_EXTENSIONS_H */
