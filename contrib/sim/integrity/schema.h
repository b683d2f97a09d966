/*
 * schema.h
 *	  Random schemas, and what they say about rows.
 */
#ifndef INTEGRITY_SCHEMA_H
#define INTEGRITY_SCHEMA_H

#include "state.h"

void schema_draw(void);
Plan schema_plan(const Catalog *catalog);
Set schema_fks_of(int table);
void catalog_change(Catalog *catalog, const Txn *txn);
Set catalog_enforced(const Catalog *catalog);
bool rows_clash(int table, Row a, Row b);
bool rows_equal(Row a, Row b);

static inline bool
exists(Row row)
{
	return row.values[ID] != 0;
}

static inline int
table_of(int key)
{
	return key / IDS;
}

static inline int
key_of(int table, int id)
{
	return table * IDS + id - 1;
}

static inline Set
keys_of(int table)
{
	return (bit(IDS) - 1) << table * IDS;
}

static inline Set
all_keys(void)
{
	return bit(w.schema.ntables * IDS) - 1;
}

#endif /* INTEGRITY_SCHEMA_H */
