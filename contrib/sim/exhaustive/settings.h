/*
 * settings.h
 *	  The kinds of tables to try, and what the command line has chosen.
 */
#ifndef EXHAUSTIVE_SETTINGS_H
#define EXHAUSTIVE_SETTINGS_H

#include <stdbool.h>

typedef enum Handler
{
	LAST_WRITER_WINS,
	VECTOR_CLOCK,
	CUSTOM,
	BY_COLUMN,
	BY_STATEMENT
} Handler;

typedef enum Merge
{
	NO_MERGE,
	COUNTER,
	MAX,
	MIN
} Merge;

/* The value that a row has in the unique index of its table, if rows are made from key sets. */
typedef enum Claim
{
	CLAIM_UNIQUE, /* the unique column */
	CLAIM_COLUMN, /* the merged column */
	CLAIM_WHERE   /* the unique column, if the merged one is 2 or more */
} Claim;

/* One kind of table, and the transactions to try on it. */
typedef struct Setting
{
	const char *name;
	bool tracked; /* rows are made from key sets; else p2p_resolve */
	bool unique;  /* has unique columns */
	Handler handler;
	Merge merge;
	int variants; /* number of different values to store */
	int unique_columns;
	Claim claim;  /* if it is both tracked and unique */
	bool checked; /* has a CHECK that merged rows can violate */
	bool refused; /* tried only if it is named */
	/* changes of the handler that transactions can make */
	int nchanges;
	struct
	{
		bool is_merge;
		int to;
	} changes[3];
} Setting;

extern const Setting settings[];
extern const int n_settings;

extern const Setting *setting; /* the current one */
extern int n_keys;
extern bool claims;   /* apply locks a key without a row, too */
extern bool verbose;  /* print everything also if a bug is planted */
extern int longest;   /* operations that the caller asked for */
extern unsigned part; /* of `parts`: which histories of that length to try */
extern unsigned parts;

/* Return whether rows are made from key sets and can also be displaced. */
static inline bool
is_both(void)
{
	return setting->tracked && setting->unique;
}

/* Return whether the table has this handler, or can get it. */
static inline bool
may_have(Handler handler)
{
	return setting->handler == handler || (setting->nchanges > 0 && !setting->changes[0].is_merge &&
										   setting->changes[0].to == (int) handler);
}

/* Return whether a row can get its columns from different versions. */
static inline bool
has_columns(void)
{
	return may_have(BY_COLUMN) || may_have(BY_STATEMENT);
}

#endif /* EXHAUSTIVE_SETTINGS_H */
