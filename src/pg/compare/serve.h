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

/* Answer a request. reply is that of the current CALL. */
void rp_serve_compare(RpNode *node, const P2pCompare *compare, StringInfo reply);

/* A row in readable form, for the result of verify(). */
typedef struct RpShownRow
{
	char key_hash[2 * P2P_COMPARE_KEY_SIZE + 1]; /* hex digits */
	char *row_hash; /* hex digits. Different values can have the same json */
	char *key;      /* json; NULL: too large, or not shown */
	char *row;      /* json, or NULL as for key. Without a key: the number of equal rows */
	char *node_id;  /* of the transaction that wrote it; NULL: not known any more */
	char *seq;
} RpShownRow;

typedef void (*RpShownVisit)(const RpShownRow *row, void *arg);
/*
 * Visit the rows that have one of these keys: those of the table, and then displaced ones. Equal
 * rows of a relation without a key are visited once.
 */
void rp_shown_rows(RpLook *look, const uint8 *keys, uint32 nkeys, RpShownVisit visit, void *arg);

#endif /* RP_COMPARE_SERVE_H */
