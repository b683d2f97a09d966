/*
 * p2p_body_check.h
 *	  Whether the body of a batch is well-formed, and agrees with the header.
 */
#ifndef P2P_BODY_CHECK_H
#define P2P_BODY_CHECK_H

#include "p2p_batch.h"

/*
 * Check that the uncompressed body of a batch is well-formed, and agrees with the header in *batch.
 * after_stamp is the stamp of the origin's last transaction before the batch, or 0 if it is not
 * known. memory must have p2p_body_reader_memory() bytes, aligned as by malloc.
 */
P2pStatus p2p_body_check(const P2pBatch *batch, const void *body, size_t length,
						 P2pStamp after_stamp, void *memory);

#endif /* P2P_BODY_CHECK_H */
