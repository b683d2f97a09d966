/*
 * serve.h
 *	  Answers COMPARE: what another member needs to compare a table with the one here.
 */
#ifndef RP_COMPARE_SERVE_H
#define RP_COMPARE_SERVE_H

#include "postgres.h"

#include "lib/stringinfo.h"

#include "compare/look.h"
#include "node/shmem.h"

/* Why a member does not compare an excluded table. Other releases look for this text. */
#define RP_EXCLUDED_THERE "the table is excluded there"

/*
 * Answer another member's COMPARE request about a local table. `reply` is the reply buffer of the
 * CALL statement that delivered the request.
 */
void rp_serve_compare(RpNode *node, const P2pCompare *compare, StringInfo reply);
/*
 * Find the table that a request names, and lock it until the transaction ends. If a member may not
 * compare it, return InvalidOid, and set *refusal to the reason.
 */
Oid rp_compared_table_lock(const P2pCompare *compare, const char **refusal);

/* A row in readable form, for the result of verify(). */
typedef struct RpShownRow
{
	char key_hash[2 * P2P_COMPARE_KEY_SIZE + 1]; /* hex digits */
	char *row_hash; /* hex digits; tells rows apart even if their JSON is equal */
	char *key;      /* as JSON; NULL if too large, or not shown */
	/*
	 * as JSON; NULL if too large, or not shown. For a table without a key, the number of equal
	 * rows, and the generated columns of one of them
	 */
	char *row;
	char *node_id;  /* origin of the transaction that wrote the row; NULL if no longer known */
	char *seq;      /* seq of the transaction that wrote the row */
	bool displaced; /* the row is displaced, and not in its table */
} RpShownRow;

/* The callback of rp_shown_rows(). */
typedef void (*RpShownVisit)(const RpShownRow *row, void *arg);
/*
 * Call `visit` with the readable form of each row whose key hash is among the nkeys hashes in
 * `keys`. Rows in the table come first, and then displaced rows. In a relation without a key, equal
 * rows are visited only once.
 */
void rp_shown_rows(RpLook *look, const uint8 *keys, uint32 nkeys, RpShownVisit visit, void *arg);

#endif /* RP_COMPARE_SERVE_H */
