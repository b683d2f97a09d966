/*
 * p2p_image.h
 *	  One row as bytes, with the names and types of its columns (src/pg/rows/row_body.c).
 *
 * An image is a body (p2p_body.h) with exactly these items:
 *
 *	  RELATION  the table's columns by name, and which of them are the key
 *	  BEGIN     seq 1; has no meaning
 *	  INSERT    the row                       or DELETE  only its key
 *	  COMMIT
 */
#ifndef P2P_IMAGE_H
#define P2P_IMAGE_H

#include "p2p_body.h"

/* An image in decoded form: one row, or only its key, with the names and types of the columns. */
typedef struct P2pImage
{
	P2pRelation relation; /* its relno is 0 */
	P2pValue *values;     /* one for each column */
	bool key_only;        /* the image has only the key of the row */
} P2pImage;

/* Encode one row, or only its key, together with the description of its table. */
void p2p_put_image(P2pWriter *w, const P2pImage *image);

/*
 * Decode a row that p2p_put_image() has encoded. memory must have p2p_body_reader_memory() bytes,
 * aligned as by malloc. The arrays of columns and values are placed in `memory`. The data of the
 * values points into `bytes`.
 */
P2pStatus p2p_image_parse(const void *bytes, size_t length, void *memory, P2pImage *image);

#endif /* P2P_IMAGE_H */
