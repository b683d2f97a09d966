/*
 * row_target.h
 *	  What the guards of rows know about the table that a statement writes to.
 */
#ifndef RP_GUARD_ROW_TARGET_H
#define RP_GUARD_ROW_TARGET_H

#include "postgres.h"

#include "utils/relcache.h"

/* A table that a statement writes to. Valid until that statement ends. */
typedef struct RpRowTarget
{
	Relation rel;         /* NULL: the statement creates a replicated table */
	const char *new_name; /* of that table */
	TupleDesc columns;    /* of the rows */
	bool is_looked_up;    /* the next field is valid */
	bool is_replicated;
	const struct ResultRelInfo *result; /* of the executor, or NULL */
} RpRowTarget;

/* Describe a table that stays open. */
RpRowTarget rp_row_target(Relation rel);
/* Return the name of the table, for messages. */
const char *rp_row_target_name(const RpRowTarget *target);
/*
 * Return whether rows of the table, or of a partition, may be sent. The first call reads catalogs,
 * so try cheaper tests before it.
 */
bool rp_row_target_is_replicated(RpRowTarget *target);
/* Return whether a value of variable length is in the TOAST table of the target already. */
bool rp_row_target_has(const RpRowTarget *target, Datum value);

#endif /* RP_GUARD_ROW_TARGET_H */
