/*
 * p2p_label.h
 *	  The list of the replicas of a table (p2p_place.h), as the text of its security label.
 *
 * A label is "replicas=" and, separated by commas:
 *
 *	  the number of replicas, 0 = on all nodes
 *	  a key, in hexadecimal, on which the choice of the nodes depends
 *	  for each node: a blank, a mark, the time of the entry in hexadecimal, a blank, and its name
 *	  for each node that the user has named: a blank, @, and its name
 *
 * The marks are: "=" the node has a replica; "+" it must fill a replica; "!" it has a replica and
 * is being drained; "-" it is drained and has no replica. ONLY APPEND.
 */
#ifndef P2P_LABEL_H
#define P2P_LABEL_H

#include "p2p_buf.h"
#include "p2p_place.h"

#define P2P_LABEL_PREFIX "replicas="
/* Each member can occur twice, and former members stay for a while. */
#define P2P_LABEL_MAX_ENTRIES (4 * P2P_MAX_MEMBERS)
/* The latest time of an entry, in about the year 36800. */
#define P2P_LABEL_MAX_SINCE_S ((INT64_C(1) << 40) - 1)

typedef struct P2pLabelEntry
{
	char node[64];
	bool is_named; /* by the user; then the fields below are 0 */
	P2pPlaceMark mark;
	bool drained;
	int64_t since_s; /* since 1970 */
} P2pLabelEntry;

typedef struct P2pLabel
{
	uint32_t wanted;
	uint32_t key;
	P2pReader entries; /* positioned at the next entry */
} P2pLabel;

/* Write the start of a label, and then each entry. Neither writes a zero byte at the end. */
void p2p_put_label_start(P2pWriter *w, uint32_t wanted, uint32_t key);
/* Writes nothing for a node that has no mark and is not drained. */
void p2p_put_label_entry(P2pWriter *w, const P2pLabelEntry *entry);
/* Check a whole label, and read its start. The label then points into text. */
P2pStatus p2p_label_from_text(const char *text, P2pLabel *label);
/* Read the next entry. Returns false after the last one. */
bool p2p_label_next(P2pLabel *label, P2pLabelEntry *entry);

#endif /* P2P_LABEL_H */
