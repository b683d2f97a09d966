/*
 * catalog_row.h
 *	  Turns a row of a system catalog into facts that are the same on all nodes.
 */
#ifndef RP_SCHEMA_FACTS_CATALOG_ROW_H
#define RP_SCHEMA_FACTS_CATALOG_ROW_H

#include "postgres.h"

#include "access/htup.h"
#include "nodes/parsenodes.h"
#include "utils/relcache.h"

/*
 * A fact is a text "label=value". The label usually begins with the name of a catalog column. If
 * the value is SQL that the server has printed, the fact is "label~value".
 */
#define RP_FACT_IS_SQL '~'
/* The label of what RpCatalogRules.deparse returns. Other SQL is a list of expressions. */
#define RP_FACT_DEFINITION "definition"

/* Return the sign between the label and the value of a fact. */
static inline const char *
rp_fact_sign(const char *fact)
{
	return fact + strcspn(fact, "=~");
}

/* How to read the rows of one catalog. */
typedef struct RpCatalogRules
{
	/*
	 * names of the columns to skip because they differ between equal schemas; each name is enclosed
	 * in spaces
	 */
	const char *ignored;
	Oid deparse; /* function that returns the definition of a row's object as text, or 0 */
	ObjectType privileges; /* a NULL ACL means the default privileges of this object type */
} RpCatalogRules;

/* The state for reading the rows of one system catalog. */
typedef struct RpCatalogReader RpCatalogReader;

/* Create a reader for the rows of an open system catalog, in CurrentMemoryContext. */
RpCatalogReader *rp_catalog_reader(Relation catalog, const RpCatalogRules *rules);
/*
 * Return the facts of a catalog row. `object` is the object that the row describes, and `relation`
 * is the object's table, or 0. The caller must have pinned the settings that affect text output
 * (rights/owner.h). May wait for a lock on a table, but keeps no lock.
 */
List *rp_catalog_facts(RpCatalogReader *reader, HeapTuple row, Oid object, Oid relation);
/*
 * Return a hash of `text`. The label names the kind of text, so that equal texts of different kinds
 * get different hashes.
 */
uint64 rp_labelled_hash(const char *label, const char *text);

#endif /* RP_SCHEMA_FACTS_CATALOG_ROW_H */
