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

/* Return a translation that changes nothing, and that can follow so many changes. */
RpTranslation *rp_translation_begin(const P2pRelation *described, int nchanges);
/*
 * Follow a change, and return whether that has made a difference. *read is NULL at first, and keeps
 * the translation as the last USING has seen the table.
 */
bool rp_translation_follow(RpTranslation *now, RpTranslation **read, const P2pRelation *described,
						   const RpTableChange *change);
/* Return a number other than 0 that identifies a translation of so many described columns. */
uint64 rp_translation_hash(const RpTranslation *now, uint32 ncolumns);

#endif /* RP_SCHEMA_TRANSLATION_H */
