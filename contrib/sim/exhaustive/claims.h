/*
 * claims.h
 *	  Rows that claim a unique value.
 */
#ifndef EXHAUSTIVE_CLAIMS_H
#define EXHAUSTIVE_CLAIMS_H

#include "node_state.h"
#include "tracked.h"

/* The key that is being judged, like RpTrackedKey in the server. */
typedef struct Work
{
	const History *history;
	Node *node;
	int self;
	int key;
	int writer;   /* what the xmin of a stored row will say */
	int newcomer; /* index in the set; -1: none */
	bool in_table;
	bool is_displaced;
	bool over_displaced;
	bool hands_off;
	bool held;
	Row here;
	Verdict verdict;
} Work;

/* Store a row with the version row.writer in the table. Return false if it is displaced instead. */
bool claim_store(Work *w, int key, Row row, bool in_table);
/* Return the key of another row in the table with the same unique value, or -1. */
int claimant(const Node *node, int key, const Row *row);
/*
 * Return the version of a row in the table. Capture has read its writer afterwards. The set may
 * have forgotten its winner and still have a version that lost to it. A pin never belongs to an
 * earlier row.
 */
int version_in_table(Work *w, int key);
/*
 * Return whether the current row is greater than the other. (Of two ancient rows only the other one
 * is in the table.)
 */
bool claim_stands(int key, int version, int other, int others_version);
/*
 * Return the counter of a displaced row that must be added to a row which a client has inserted
 * with the same key.
 */
int displaced_count(const Work *w, int key);
/* Keep the exact version of a row that displaces others. */
void row_pin(Node *node, int key, int version);
/* Forget the displaced row of a key. */
void displaced_drop(Node *node, int key);
/* Lock a key, and the value that its row claims. */
void claim_lock(Node *node, int key, const Row *row);
/* Return whether the row of a key depends on more than the winner. */
bool absence_matters(const Work *w);
/* Return the node of a writer (1 + transaction), or -1 for an old row. */
int writer_origin(const Work *w, int writer);

#endif /* EXHAUSTIVE_CLAIMS_H */
