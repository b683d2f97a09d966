/*
 * translation.h
 *	  How the columns that a transaction describes correspond to those that its table has now.
 */
#ifndef RP_SCHEMA_TRANSLATION_H
#define RP_SCHEMA_TRANSLATION_H

#include "postgres.h"

#include "rows/relation.h"

/* What a command has done to a table, as in replp2p.table_changes. */
typedef struct RpTableChange
{
	char kind;                /* table_changes.h; '\0': none, as the table was dropped since */
	char schema[NAMEDATALEN]; /* the table's name before the change */
	char table[NAMEDATALEN];
	char column[NAMEDATALEN];
	char new_name[NAMEDATALEN];
	char *value;
	bool known;
} RpTableChange;

/* Return a translation that changes nothing, with room for nchanges changes. */
RpTranslation *rp_translation_begin(const P2pRelation *described, int nchanges);
/*
 * Apply a change to the translation `now`, and return whether that made a difference. The caller
 * initializes *read to NULL. It keeps the translation as of the last USING that read the table.
 */
bool rp_translation_follow(RpTranslation *now, RpTranslation **read, const P2pRelation *described,
						   const RpTableChange *change);
/* Return a number other than 0 that identifies a translation of ncolumns described columns. */
uint64 rp_translation_hash(const RpTranslation *now, uint32 ncolumns);

#endif /* RP_SCHEMA_TRANSLATION_H */
