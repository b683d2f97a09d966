/*
 * labels.h
 *	  Stores the definitions of partners and feeds, so that only superusers can read them.
 */
#ifndef RP_FEEDS_LABELS_H
#define RP_FEEDS_LABELS_H

#include "postgres.h"

#include "nodes/pg_list.h"
#include "utils/jsonb.h"

#include "server/compat_version.h"

/* The label of a column, by which definitions find it under each later name. */
typedef struct RpColumnMark
{
	const char *mark;
	const char *column;
} RpColumnMark;

/* What one provider has on a table. */
typedef struct RpLabeledTable
{
	Oid table;
	List *definitions; /* JsonbContainer * */
	List *marks;       /* RpColumnMark * */
} RpLabeledTable;

typedef struct RpLabels
{
	List *tables;       /* RpLabeledTable * */
	bool is_incomplete; /* a restore or a join has not brought all definitions yet */
	bool has_public;    /* a label has its definition in itself, as in release 0.2.0 */
} RpLabels;

/* A definition in JSON. The same id always means the same definition. */
typedef struct RpStoredDefinition
{
	int64 id;
	const char *json;
} RpStoredDefinition;

/* Read the labels of a provider on one table, or on all if that is InvalidOid. */
RpLabels rp_labels_read(const char *provider, Oid table);
/* Return whether this group keeps new definitions out of its labels. */
bool rp_labels_are_private(void);
/* Return a random number above 0. */
int64 rp_definition_id(void);
pg_noreturn void rp_label_refuse(void);

/* The others are schema changes. The caller has the schema lock. */

/* Give a table these feeds (RpStoredDefinition *). former_feeds.c cares for those that end. */
void rp_feeds_label_publish(Oid table, const List *definitions);
void rp_partners_label_publish(const char *json);
/* Return the mark of a column, and give it one if it has none. NULL if there is no such column. */
const char *rp_column_mark(Oid table, const char *column);

/* Register the providers of the labels, when the library is loaded. */
void rp_feed_labels_install(void);
/* Let all processes read the definitions again after this transaction. */
void rp_definitions_invalidate(void);

#endif /* RP_FEEDS_LABELS_H */
