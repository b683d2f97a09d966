/*
 * p2p_label.h
 *	  The list of the replicas of a table (p2p_place.h), as the text of its security label.
 *
 * A label is "replicas=" and, separated by commas:
 *
 *	  the number of replicas, 0 = on all nodes
 *	  a key, in hexadecimal, on which the choice of the nodes depends
 *	  for each node: a blank, a sign, the time of the entry in hexadecimal, a blank, and its name
 *	  for each node that the user has named: a blank, @, and its name
 *
 * The signs are: "=" the node has a replica; "+" it must fill a replica; "!" it has a replica and
 * is being drained; "-" it is drained and has no replica. ONLY APPEND.
 */
#ifndef P2P_LABEL_H
#define P2P_LABEL_H

#include "p2p_buf.h"
#include "p2p_place.h"

/* The text with which the security label of a placed table begins. */
#define P2P_LABEL_PREFIX "replicas="

/*
 * Maximum number of entries in a label. Each member can occur twice, and former members stay in the
 * label for a while.
 */
#define P2P_LABEL_MAX_ENTRIES (4 * P2P_MAX_MEMBERS)

/* The greatest value of P2pLabelEntry.since_s. It is in about the year 36800. */
#define P2P_LABEL_MAX_SINCE_S ((INT64_C(1) << 40) - 1)

/*
 * One entry in the security label of a placed table. It gives the status of one node's replica, or
 * names a node that the user has chosen.
 */
typedef struct P2pLabelEntry
{
	char node[64]; /* name of the node */
	bool is_named; /* the user has named the node; the fields below are then 0 */
	P2pReplicaState replica_state;
	bool drained;
	int64_t since_s; /* time of the entry, in seconds since 1970 */
} P2pLabelEntry;

/*
 * The security label of a placed table, while it is being read. The label lists the table's
 * replicas.
 */
typedef struct P2pLabel
{
	uint32_t wanted;   /* number of replicas; 0 = on all nodes */
	uint32_t key;      /* decides which nodes are chosen (p2p_place_rank()) */
	P2pReader entries; /* positioned at the next entry */
} P2pLabel;

/*
 * Write the start of the security label of a placed table. wanted and key are as in P2pLabel. Then
 * call p2p_put_label_entry() for each entry. Neither function writes a terminating zero byte.
 */
void p2p_put_label_start(P2pWriter *w, uint32_t wanted, uint32_t key);

/*
 * Append one entry to a label. Writes nothing for a node that is not named, has no replica, and is
 * not drained.
 */
void p2p_put_label_entry(P2pWriter *w, const P2pLabelEntry *entry);

/*
 * Check the whole text of a placed table's security label, and read its start into *label. Then
 * read the entries with p2p_label_next(). *label points into text.
 */
P2pStatus p2p_label_from_text(const char *text, P2pLabel *label);

/* Read the next entry of a label into *entry. Returns false if no entry is left. */
bool p2p_label_next(P2pLabel *label, P2pLabelEntry *entry);

#endif /* P2P_LABEL_H */
