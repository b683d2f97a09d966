/*
 * translation.h
 *	  How the columns that a transaction describes correspond to those that its table has now.
 */
#ifndef RP_SCHEMA_LATE_ROWS_TRANSLATION_H
#define RP_SCHEMA_LATE_ROWS_TRANSLATION_H

#include "postgres.h"

#include "rows/relation.h"

/* One change that a command has made to a table, as stored in replp2p.table_changes. */
typedef struct RpTableChange
{
	/*
	 * a constant of table_changes.h; '\0' if the change is void because the table was dropped since
	 */
	char kind;
	char schema[NAMEDATALEN]; /* the table's name before the change */
	char table[NAMEDATALEN];
	char column[NAMEDATALEN];
	char new_name[NAMEDATALEN];
	char *value; /* depends on kind; for an added column, its value in existing rows */
	bool known;  /* false if the value of an added column is not known */
} RpTableChange;

/* Return a new translation that maps the described table and its columns to their own names. */
RpTranslation *rp_translation_begin(const P2pRelation *described);

/*
 * Apply one table change to the translation `now`, and return whether that made a difference. *read
 * holds state between calls: a copy of the translation from the last time that a USING expression
 * read the table. Set *read to NULL before the first call.
 */
bool rp_translation_follow(RpTranslation *now, RpTranslation **read, const P2pRelation *described,
						   const RpTableChange *change);

/*
 * Return a hash that identifies the translation `now`. The hash is never 0. ncolumns is the number
 * of columns in the table's description.
 */
uint64 rp_translation_hash(const RpTranslation *now, uint32 ncolumns);

#endif /* RP_SCHEMA_LATE_ROWS_TRANSLATION_H */
