/*
 * repack.h
 *	  Recognizes the objects that pg_repack creates while it copies a table.
 */
#ifndef RP_TABLES_REPACK_H
#define RP_TABLES_REPACK_H

#include "postgres.h"

#include "utils/rel.h"

#define RP_REPACK_SCHEMA "repack"
/* The name of the trigger that logs the changes of the table, and of its function. */
#define RP_REPACK_TRIGGER "repack_trigger"

/* SQL: the relations of pg_repack, and the tables that it is copying. */
#define RP_REPACK_RELATIONS \
	"SELECT r.oid FROM pg_extension e JOIN pg_namespace n ON nspname = 'repack'," \
	" LATERAL (SELECT oid FROM pg_class WHERE relnamespace = n.oid AND relkind IN ('r', 'c')" \
	"  UNION SELECT tgrelid FROM pg_trigger JOIN pg_proc p ON p.oid = tgfoid" \
	"  WHERE pronamespace = n.oid) r WHERE extname = 'pg_repack'"

/* Return whether this is the name of pg_repack's schema, and not of a user's. It may be NULL. */
bool rp_is_repack_schema(const char *name);
/* Return whether a trigger logs the changes of its table for pg_repack. */
bool rp_is_repack_trigger(const Trigger *trigger);
/* Return the position of that trigger in rel->trigdesc, or -1 if pg_repack does not copy rel. */
int rp_repack_trigger(Relation rel);
/* ERROR while pg_repack copies a table. */
void rp_repack_absent_required(void);

/* Drop the objects of unfinished runs, such as those that a standby has from its primary. */
void rp_repack_remains_drop(void);

#endif /* RP_TABLES_REPACK_H */
