/*
 * rules.h
 *	  The result of a set of transactions, by definition.
 */
#ifndef EXHAUSTIVE_RULES_H
#define EXHAUSTIVE_RULES_H

#include "p2p_keyset.h"

#include "history.h"
#include "settings.h"

/* Return the greatest change of the handler in the past of transaction i, or -1. */
int rules_epoch(const History *history, int i);
/* Return the handler, as transaction i knows it. */
Handler rules_handler_seen(const History *history, int i);
/* Return the merge of the column, as transaction i knows it. */
Merge rules_merge_seen(const History *history, int i);
/* Return whether the column can be a counter in this setting. */
bool rules_may_count(void);
/*
 * Call the custom function for two rows, and write the result to *result. Image 0 means NULL.
 * Return false if the function raises an error.
 *
 * It is neither commutative nor associative, and sometimes returns NULL or raises an error. Two
 * deletes are no conflict, so it is not called for them. The result has the unique column of the
 * older row.
 */
bool rules_function(const Row *older, const Row *newer, Row *result);
/* Set column c of *row, and the unique value that belongs to it, to what an operation stores. */
void rules_column_take(Row *row, int c, const Op *op);
/* Return whether a merged row violates the CHECK of the table. About half of them do. */
bool rules_violates(const Row *row);
/* Return the row that an operation stores. Image 0 means a delete. */
Row rules_stored(const Op *op);
/* Return an operation of a transaction as a version for a key set. */
P2pKeyVersion rules_key_version(const History *history, int txn, const Op *op);
/* Return the row of by_statement. Its merged column is that of the last head. */
Row rules_statements(const P2pKeySet *set);
/*
 * Return the row of a key after the transactions in set are applied. Not for settings with a unique
 * column.
 */
Row rules_row(const History *history, unsigned set, int key);
/* Return the siblings of a key, as a set of transactions. */
unsigned rules_siblings(const History *history, unsigned set, int key);
/* Return whether two operations store the same value in a unique column. */
bool rules_conflict(const Op *a, const Op *b);
/* Return the operation that stored a row: that of transaction writer - 1, or for 0 the old row. */
const Op *rules_row_op(const History *history, int writer, int key);
/*
 * Find the rows after the transactions in set are applied, and which of them are displaced: go over
 * the winners of all keys in descending order, and keep those that conflict with no row that was
 * kept.
 */
void rules_unique(const History *history, unsigned set, Row rows[MAX_KEYS]);
/* Return the unique value of a row, or 0. */
int rules_claim(const Row *row);
/* Return whether two rows have the same unique value. */
bool rules_rows_conflict(const Row *a, const Row *b);
/*
 * Like rules_unique() for a setting that is both tracked and unique, by the version of each row's
 * winner. Rows of one transaction are ordered by key. The writer of a row is the transaction of its
 * version, or 0 if it is ancient.
 */
void rules_both(const History *history, unsigned set, Row rows[MAX_KEYS]);

#endif /* EXHAUSTIVE_RULES_H */
