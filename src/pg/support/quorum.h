/*
 * quorum.h
 *	  replp2p.synchronous_nodes: which other members a commit waits for.
 */
#ifndef RP_QUORUM_H
#define RP_QUORUM_H

#include "postgres.h"

typedef enum RpQuorumKind
{
	RP_QUORUM_NUMBER,
	RP_QUORUM_MAJORITY, /* of all members, this node included */
	RP_QUORUM_ALL,
	RP_QUORUM_NAMES /* every listed node, except this node */
} RpQuorumKind;

typedef struct RpQuorum
{
	RpQuorumKind kind;
	int number;
} RpQuorum;

/* Parse a value of the setting. Returns NULL if it is valid, or else the reason as a sentence. */
const char *rp_quorum_parse(const char *value, RpQuorum *quorum);

/*
 * Copy the next name of a comma-separated list, without the blanks around it, and advance *at past
 * it. Return false at the end.
 */
bool rp_list_next(const char **at, char name[NAMEDATALEN]);

#endif /* RP_QUORUM_H */
