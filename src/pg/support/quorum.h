/*
 * quorum.h
 *	  replp2p.synchronous_nodes: which other members a commit waits for.
 */
#ifndef RP_QUORUM_H
#define RP_QUORUM_H

#include "postgres.h"

/* The forms that the value of replp2p.synchronous_nodes can have. */
typedef enum RpQuorumKind
{
	RP_QUORUM_NUMBER,   /* RpQuorum.number other members */
	RP_QUORUM_MAJORITY, /* a majority of all members, this node included */
	RP_QUORUM_ALL,
	RP_QUORUM_NAMES /* every listed node, except this node */
} RpQuorumKind;

/* A parsed value of replp2p.synchronous_nodes: which members a synchronous commit waits for. */
typedef struct RpQuorum
{
	RpQuorumKind kind;
	int number; /* only for RP_QUORUM_NUMBER */
} RpQuorum;

/*
 * Parse a value of replp2p.synchronous_nodes into *quorum. Returns NULL if the value is valid, or
 * else the reason as a sentence.
 */
const char *rp_quorum_parse(const char *value, RpQuorum *quorum);

/*
 * Copy the next entry of the comma-separated list at *at to `name`, without the blanks around it.
 * Advances *at past the entry. Returns false at the end of the list.
 */
bool rp_list_next(const char **at, char name[NAMEDATALEN]);
/* Return whether such a list has this entry. */
bool rp_list_has(const char *list, const char *wanted);

#endif /* RP_QUORUM_H */
