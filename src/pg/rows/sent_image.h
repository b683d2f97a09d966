/*
 * sent_image.h
 *	  Reads a row as its origin has sent it, without a local table.
 */
#ifndef RP_ROWS_SENT_IMAGE_H
#define RP_ROWS_SENT_IMAGE_H

#include "postgres.h"

#include "p2p_body.h"

#include "rows/row_image.h"

/*
 * Build the image of a row, or of its key. It lacks the values that were not sent. A value that
 * cannot be decoded is shown as it was sent.
 */
void rp_sent_image(const P2pRelation *described, const P2pValue *values, bool key_only,
				   RpRowImage *image);

/*
 * Decode a binary or text value into *out. Returns false if its type is gone or rejects it, or
 * could run a function of a user.
 */
bool rp_sent_value_decode(const P2pColumn *column, const P2pValue *value, RpImageColumn *out);

#endif /* RP_ROWS_SENT_IMAGE_H */
