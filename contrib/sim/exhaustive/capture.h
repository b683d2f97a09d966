/*
 * capture.h
 *	  The capture worker of a node.
 */
#ifndef EXHAUSTIVE_CAPTURE_H
#define EXHAUSTIVE_CAPTURE_H

#include "node_state.h"

/* Let capture read and sync all local transactions up to i. */
void node_capture(const History *history, Node *node, int self, int i);
/*
 * Return whether a transaction that commits now can have the stamp of transaction i, with some
 * clock.
 */
bool stamp_can_be(const History *history, const Node *node, int i);
/*
 * Return whether capture would give transaction i the stamp that it has in the history. The WAL
 * before its commit determines the stamp (try_write), so this is true whenever and however often
 * capture reads it.
 */
bool stamp_is_as_before(const History *history, const Node *node, int i);
/* Return whether several versions of a key are siblings. */
bool key_is_contested(const Node *node, int key);
/*
 * Note what a captured operation means for displaced rows. contested: several versions of the key
 * were siblings before.
 */
void capture_note_displaced(const History *history, Node *node, int txn, const Op *op,
							bool contested);

#endif /* EXHAUSTIVE_CAPTURE_H */
