/*
 * p2p_body_check.h
 *	  Whether the body of a batch is well-formed, and agrees with the header.
 */
#ifndef P2P_BODY_CHECK_H
#define P2P_BODY_CHECK_H

#include "p2p_batch.h"

/*
 * Check an unpacked body. after_stamp: the stamp of the transaction before the batch; 0 = not
 * known. memory: p2p_body_reader_memory() bytes, aligned as by malloc.
 */
P2pStatus p2p_body_check(const P2pBatch *batch, const void *body, size_t length,
						 P2pStamp after_stamp, void *memory);

#endif /* P2P_BODY_CHECK_H */
