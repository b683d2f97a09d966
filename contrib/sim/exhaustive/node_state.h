/*
 * node_state.h
 *	  The state of a node.
 */
#ifndef EXHAUSTIVE_NODE_STATE_H
#define EXHAUSTIVE_NODE_STATE_H

#include "p2p_keyset.h"

#include "history.h"

/*
 * The state of a node. All members that influence its further steps are before the sets, without
 * padding.
 */
typedef struct Node
{
	uint8_t applied;             /* committed here */
	uint8_t captured;            /* own transactions that capture has read */
	uint8_t forgotten;           /* stable and forgotten */
	uint8_t acting;              /* 1 + transaction that is being applied */
	uint8_t begun;               /* 1 + greatest transaction noted in the WAL: the floor */
	uint8_t batch_noted;         /* applied ones whose batches are in the WAL */
	uint8_t out;                 /* 1 + own transaction that only others have; 0: none yet */
	bool forked;                 /* capture read it again, with a different result */
	bool gone;                   /* neither logs nor WAL have something that is applied */
	uint8_t locked;              /* keys, by the transaction that is being applied */
	uint8_t touched;             /* keys with a local version, to be checked again */
	uint8_t pinned;              /* keys whose exact version is kept forever */
	uint8_t tombstone[MAX_KEYS]; /* transaction + 1 */
	/* for settings that are both tracked and unique: claims.c */
	uint8_t values_locked;      /* locked unique values, as bits */
	bool may_displace;          /* there may be displaced rows */
	bool holds;                 /* forget only what `rechecked` has */
	bool dirty;                 /* displaced rows must be judged again */
	uint8_t may_be_displaced;   /* keys that may have displaced rows */
	uint8_t rechecked;          /* transactions that were applied when displaced rows were judged */
	uint8_t noted[MAX_KEYS];    /* 1 + transaction that wrote over a displaced row */
	uint8_t noted_all;          /* the same for a truncate */
	uint8_t known_to[MAX_KEYS]; /* own transactions captured at displacement */
	uint8_t pins[MAX_KEYS];     /* transaction + 1 */
	Row displaced[MAX_KEYS];    /* writer: the version */
	uint16_t covered[MAX_KEYS]; /* bit 2 * transaction + (step & 1): covered */
	Row rows[MAX_KEYS];
	P2pKeySet sets[MAX_KEYS];
	P2pKeyVersion versions[MAX_KEYS][MAX_VERSIONS];
} Node;

#endif /* EXHAUSTIVE_NODE_STATE_H */
