/*
 * p2p_dictionary.h
 *	  What small batches have in common, so that a session need not send it again.
 *
 * At ordinary rates each transaction is a batch of its own. Most of its header, and the
 * descriptions of its tables, repeat those of earlier batches. Both ends of a session collect these
 * bytes from each message in one direction. The next message is compressed against them
 * (pg/link/packing.c).
 *
 * The dictionary contains no values of rows. Otherwise a user who can write a row and watch the
 * sizes of messages could guess what others have written before.
 *
 * Both ends must learn exactly the same. So a change here needs a new protocol version.
 */
#ifndef P2P_DICTIONARY_H
#define P2P_DICTIONARY_H

#include <stddef.h>
#include <stdint.h>

#define P2P_DICTIONARY_HEADERS 4096
#define P2P_DICTIONARY_TABLES 16384

/* It begins as zeros. If one of its two areas is full, that is overwritten from its start. */
typedef struct P2pDictionary
{
	size_t next_header; /* offsets in the two areas */
	size_t next_table;
	size_t tables_length;
	uint8_t bytes[P2P_DICTIONARY_HEADERS + P2P_DICTIONARY_TABLES];
} P2pDictionary;

/* Return how many of its bytes are in use. */
static inline size_t
p2p_dictionary_length(const P2pDictionary *dictionary)
{
	return P2P_DICTIONARY_HEADERS + dictionary->tables_length;
}

/*
 * Learn from the batches of a PULL_REPLY or PUSH, which begins with its kind. What is malformed is
 * ignored. memory is that of p2p_body_reader_init().
 */
void p2p_dictionary_learn(P2pDictionary *dictionary, const uint8_t *message, size_t length,
						  void *memory);

#endif /* P2P_DICTIONARY_H */
