// What `foldCase` needs of the Unicode Character Database 17.0.0. The tables are a part of index rows 3, and so they never change: with
// other tables a writer would not find the rows that it has to remove. The tables of a later Unicode version would be a new format.
//
// A table has a word for each character, in the order of code points. A word is numbers in base 36 between dots: first the distance from
// the character before, which is left out if it is 1, and then the character's values.

/** The code points of the full canonical decomposition. Those of Hangul syllables are computed. */
export const decompositions: string = `
5c.1t.lc .1t.ld .1t.le .1t.lf .1t.lk .1t.lm 2.1v.mf .1x.lc .1x.ld .1x.le .1x.lk .21.lc .21.ld .21.le .21.lk 2.26.lf
.27.lc .27.ld .27.le .27.lf .27.lk 3.2d.lc .2d.ld .2d.le .2d.lk .2h.ld 3.2p.lc .2p.ld .2p.le .2p.lf .2p.lk .2p.lm
2.2r.mf .2t.lc .2t.ld .2t.le .2t.lk .2x.lc .2x.ld .2x.le .2x.lk 2.32.lf .33.lc .33.ld .33.le .33.lf .33.lk 3.39.lc
.39.ld .39.le .39.lk .3d.ld 2.3d.lk .1t.lg .2p.lg .1t.li .2p.li .1t.mg .2p.mg .1v.ld .2r.ld .1v.le .2r.le .1v.lj .2r.lj
.1v.lo .2r.lo .1w.lo .2s.lo 3.1x.lg .2t.lg .1x.li .2t.li .1x.lj .2t.lj .1x.mg .2t.mg .1x.lo .2t.lo .1z.le .2v.le .1z.li
.2v.li .1z.lj .2v.lj .1z.mf .2v.mf .20.le .2w.le 3.21.lf .2x.lf .21.lg .2x.lg .21.li .2x.li .21.mg .2x.mg .21.lj 4.22.le
.2y.le .23.mf .2z.mf 2.24.ld .30.ld .24.mf .30.mf .24.lo .30.lo 5.26.ld .32.ld .26.mf .32.mf .26.lo .32.lo 4.27.lg
.33.lg .27.li .33.li .27.ln .33.ln 3.2a.ld .36.ld .2a.mf .36.mf .2a.lo .36.lo .2b.ld .37.ld .2b.le .37.le .2b.mf .37.mf
.2b.lo .37.lo .2c.mf .38.mf .2c.lo .38.lo 3.2d.lf .39.lf .2d.lg .39.lg .2d.li .39.li .2d.lm .39.lm .2d.ln .39.ln .2d.mg
.39.mg .2f.le .3b.le .2h.le .3d.le .2h.lk .2i.ld .3e.ld .2i.lj .3e.lj .2i.lo .3e.lo y.27.m3 .33.m3 e.2d.m3 .39.m3
t.1t.lo .2p.lo .21.lo .2x.lo .27.lo .33.lo .2d.lo .39.lo .2d.lk.lg .39.lk.lg .2d.lk.ld .39.lk.ld .2d.lk.lo .39.lk.lo
.2d.lk.lc .39.lk.lc 2.1t.lk.lg .2p.lk.lg .1t.lj.lg .2p.lj.lg .5i.lg .6e.lg 3.1z.lo .2v.lo .23.lo .2z.lo .27.mg .33.mg
.27.mg.lg .33.mg.lg .c7.lo .ia.lo .2y.lo 4.1z.ld .2v.ld 3.26.lc .32.lc .1t.lm.ld .2p.lm.ld .5i.ld .6e.ld .60.ld .6w.ld
.1t.lr .2p.lr .1t.lt .2p.lt .1x.lr .2t.lr .1x.lt .2t.lt .21.lr .2x.lr .21.lt .2x.lt .27.lr .33.lr .27.lt .33.lt .2a.lr
.36.lr .2a.lt .36.lt .2d.lr .39.lr .2d.lt .39.lt .2b.me .37.me .2c.me .38.me 3.20.lo .2w.lo 7.1t.lj .2p.lj .1x.mf .2t.mf
.27.lk.lg .33.lk.lg .27.lf.lg .33.lf.lg .27.lj .33.lj .27.lj.lg .33.lj.lg .2h.lg .3d.lg 7h.lc .ld 2.lv .lk.ld 1c.jd a.1n
7.4o.ld .pd.ld .53 .ph.ld .pj.ld .pl.ld 2.pr.ld 2.px.ld .q1.ld .qh.lk.ld q.pl.lk .px.lk .q9.ld .qd.ld .qf.ld .qh.ld
.qt.lk.ld q.qh.lk .qt.lk .qn.ld .qt.ld .qx.ld 5.r6.ld .r6.lk 18.t1.lc .t1.lk 2.sz.ld 4.sm.lk 5.t6.ld .t4.lc .tf.li
b.t4.li w.u0.li n.tx.lc .tx.lk 2.tv.ld 4.uu.lk 5.u2.ld .u0.lc .ub.li o.vo.lr .vp.lr 22.t2.li .ty.li e.sw.li .ts.li
.sw.lk .ts.lk 3.t1.li .tx.li 3.yg.lk .yh.lk .t2.lk .ty.lk .t3.lk .tz.lk 3.t4.lg .u0.lg .t4.lk .u0.lk .ta.lk .u6.lk
3.yw.lk .yx.lk .tp.lk .ul.lk .tf.lg .ub.lg .tf.lk .ub.lk .tf.ln .ub.ln .tj.lk .uf.lk 3.tn.lk .uj.lk 89.17r.18z .17r.190
.18o.190 .17r.191 .18q.190 4a.1cl.190 2.1c1.190 h.1ci.190 gm.1t4.1to 8.1tc.1to 3.1tf.1to 10.1sl.1to .1sm.1to .1sn.1to
.1ss.1to .1sx.1to .1sy.1to .1t7.1to .1tb.1to 30.1xj.1xa .1xj.1xz g.1wh.1x8 .1wi.1x8 2.1wv.1x8 2c.20i.20s 3.20o.20s
z.1zq.20s .1zr.20s .1zw.20s 3.20b.20s 6i.287.28m 3.287.27y .287.28n g.275.27w .276.27w 1j.2aa.2c7 1i.2bq.2bi .2br.2bi
.2bq.2c7 3g.2fa.2fq 3c.2in.2j9 7.2iu.2j9 .2iu.2ja 2.2iu.2iq .2iu.2iq.2j9 3j.2me.2m6 .2mf.2m6 .2me.2mv 3y.2qh.2q2
2.2qh.2q7 .2qh.2q7.2q2 .2qh.2qn 9x.30i.33r a.30s.33r 5.30x.33r 5.312.33r 5.317.33r d.30g.33p a.31t.31u 2.31t.31w
.33m.328 2.33n.328 9.31t.328 i.32q.33r a.330.33r 5.335.33r 5.33a.33r 5.33f.33r d.32o.33p 31.36t.372 25c.5c5.5dh
2.5c7.5dh 2.5c9.5dh 2.5cb.5dh 2.5cd.5dh 4.5ch.5dh 15.5dm.5dh 2.5do.5dh 3.5dq.5dh .5dr.5dh 2.5du.5dh jh.1t.md .2p.md
.1u.lj .2q.lj .1u.mb .2q.mb .1u.mp .2q.mp .1v.mf.ld .2r.mf.ld .1w.lj .2s.lj .1w.mb .2s.mb .1w.mp .2s.mp .1w.mf .2s.mf
.1w.ml .2s.ml .1x.lg.lc .2t.lg.lc .1x.lg.ld .2t.lg.ld .1x.ml .2t.ml .1x.mo .2t.mo .1x.mf.li .2t.mf.li .1y.lj .2u.lj
.1z.lg .2v.lg .20.lj .2w.lj .20.mb .2w.mb .20.lk .2w.lk .20.mf .2w.mf .20.mm .2w.mm .21.mo .2x.mo .21.lk.ld .2x.lk.ld
.23.ld .2z.ld .23.mb .2z.mb .23.mp .2z.mp .24.mb .30.mb .24.mb.lg .30.mb.lg .24.mp .30.mp .24.ml .30.ml .25.ld .31.ld
.25.lj .31.lj .25.mb .31.mb .26.lj .32.lj .26.mb .32.mb .26.mp .32.mp .26.ml .32.ml .27.lf.ld .33.lf.ld .27.lf.lk
.33.lf.lk .27.lg.lc .33.lg.lc .27.lg.ld .33.lg.ld .28.ld .34.ld .28.lj .34.lj .2a.lj .36.lj .2a.mb .36.mb .2a.mb.lg
.36.mb.lg .2a.mp .36.mp .2b.lj .37.lj .2b.mb .37.mb .2b.ld.lj .37.ld.lj .2b.lo.lj .37.lo.lj .2b.mb.lj .37.mb.lj .2c.lj
.38.lj .2c.mb .38.mb .2c.mp .38.mp .2c.ml .38.ml .2d.mc .39.mc .2d.mo .39.mo .2d.ml .39.ml .2d.lf.ld .39.lf.ld .2d.lg.lk
.39.lg.lk .2e.lf .3a.lf .2e.mb .3a.mb .2f.lc .3b.lc .2f.ld .3b.ld .2f.lk .3b.lk .2f.lj .3b.lj .2f.mb .3b.mb .2g.lj
.3c.lj .2g.lk .3c.lk .2h.lj .3d.lj .2i.le .3e.le .2i.mb .3e.mb .2i.mp .3e.mp .2w.mp .38.lk .3b.lm .3d.lm 2.an.lj 5.1t.mb
.2p.mb .1t.ll .2p.ll .1t.le.ld .2p.le.ld .1t.le.lc .2p.le.lc .1t.le.ll .2p.le.ll .1t.le.lf .2p.le.lf .1t.mb.le .2p.mb.le
.1t.li.ld .2p.li.ld .1t.li.lc .2p.li.lc .1t.li.ll .2p.li.ll .1t.li.lf .2p.li.lf .1t.mb.li .2p.mb.li .1x.mb .2t.mb .1x.ll
.2t.ll .1x.lf .2t.lf .1x.le.ld .2t.le.ld .1x.le.lc .2t.le.lc .1x.le.ll .2t.le.ll .1x.le.lf .2t.le.lf .1x.mb.le .2t.mb.le
.21.ll .2x.ll .21.mb .2x.mb .27.mb .33.mb .27.ll .33.ll .27.le.ld .33.le.ld .27.le.lc .33.le.lc .27.le.ll .33.le.ll
.27.le.lf .33.le.lf .27.mb.le .33.mb.le .27.m3.ld .33.m3.ld .27.m3.lc .33.m3.lc .27.m3.ll .33.m3.ll .27.m3.lf .33.m3.lf
.27.m3.mb .33.m3.mb .2d.mb .39.mb .2d.ll .39.ll .2d.m3.ld .39.m3.ld .2d.m3.lc .39.m3.lc .2d.m3.ll .39.m3.ll .2d.m3.lf
.39.m3.lf .2d.m3.mb .39.m3.mb .2h.lc .3d.lc .2h.mb .3d.mb .2h.ll .3d.ll .2h.lf .3d.lf 7.q9.lv .q9.lw .q9.lv.lc .q9.lw.lc
.q9.lv.ld .q9.lw.ld .q9.lv.n6 .q9.lw.n6 .pd.lv .pd.lw .pd.lv.lc .pd.lw.lc .pd.lv.ld .pd.lw.ld .pd.lv.n6 .pd.lw.n6 .qd.lv
.qd.lw .qd.lv.lc .qd.lw.lc .qd.lv.ld .qd.lw.ld 3.ph.lv .ph.lw .ph.lv.lc .ph.lw.lc .ph.lv.ld .ph.lw.ld 3.qf.lv .qf.lw
.qf.lv.lc .qf.lw.lc .qf.lv.ld .qf.lw.ld .qf.lv.n6 .qf.lw.n6 .pj.lv .pj.lw .pj.lv.lc .pj.lw.lc .pj.lv.ld .pj.lw.ld
.pj.lv.n6 .pj.lw.n6 .qh.lv .qh.lw .qh.lv.lc .qh.lw.lc .qh.lv.ld .qh.lw.ld .qh.lv.n6 .qh.lw.n6 .pl.lv .pl.lw .pl.lv.lc
.pl.lw.lc .pl.lv.ld .pl.lw.ld .pl.lv.n6 .pl.lw.n6 .qn.lv .qn.lw .qn.lv.lc .qn.lw.lc .qn.lv.ld .qn.lw.ld 3.pr.lv .pr.lw
.pr.lv.lc .pr.lw.lc .pr.lv.ld .pr.lw.ld 3.qt.lv .qt.lw .qt.lv.lc .qt.lw.lc .qt.lv.ld .qt.lw.ld .qt.lv.n6 .qt.lw.n6
2.px.lw 2.px.lw.lc 2.px.lw.ld 2.px.lw.n6 .qx.lv .qx.lw .qx.lv.lc .qx.lw.lc .qx.lv.ld .qx.lw.ld .qx.lv.n6 .qx.lw.n6
.q1.lv .q1.lw .q1.lv.lc .q1.lw.lc .q1.lv.ld .q1.lw.ld .q1.lv.n6 .q1.lw.n6 .q9.lc .q9.ld .qd.lc .qd.ld .qf.lc .qf.ld
.qh.lc .qh.ld .qn.lc .qn.ld .qt.lc .qt.ld .qx.lc .qx.ld 3.q9.lv.n9 .q9.lw.n9 .q9.lv.lc.n9 .q9.lw.lc.n9 .q9.lv.ld.n9
.q9.lw.ld.n9 .q9.lv.n6.n9 .q9.lw.n6.n9 .pd.lv.n9 .pd.lw.n9 .pd.lv.lc.n9 .pd.lw.lc.n9 .pd.lv.ld.n9 .pd.lw.ld.n9
.pd.lv.n6.n9 .pd.lw.n6.n9 .qf.lv.n9 .qf.lw.n9 .qf.lv.lc.n9 .qf.lw.lc.n9 .qf.lv.ld.n9 .qf.lw.ld.n9 .qf.lv.n6.n9
.qf.lw.n6.n9 .pj.lv.n9 .pj.lw.n9 .pj.lv.lc.n9 .pj.lw.lc.n9 .pj.lv.ld.n9 .pj.lw.ld.n9 .pj.lv.n6.n9 .pj.lw.n6.n9 .qx.lv.n9
.qx.lw.n9 .qx.lv.lc.n9 .qx.lw.lc.n9 .qx.lv.ld.n9 .qx.lw.ld.n9 .qx.lv.n6.n9 .qx.lw.n6.n9 .q1.lv.n9 .q1.lw.n9 .q1.lv.lc.n9
.q1.lw.lc.n9 .q1.lv.ld.n9 .q1.lw.ld.n9 .q1.lv.n6.n9 .q1.lw.n6.n9 .q9.li .q9.lg .q9.lc.n9 .q9.n9 .q9.ld.n9 2.q9.n6
.q9.n6.n9 .pd.li .pd.lg .pd.lc .pd.ld .pd.n9 2.qh 3.4o.n6 .qf.lc.n9 .qf.n9 .qf.ld.n9 2.qf.n6 .qf.n6.n9 .ph.lc .ph.ld
.pj.lc .pj.ld .pj.n9 .69r.lc .69r.ld .69r.n6 .qh.li .qh.lg .qh.lk.lc .qh.lk.ld 3.qh.n6 .qh.lk.n6 .pl.li .pl.lg .pl.lc
.pl.ld 2.6bi.lc .6bi.ld .6bi.n6 .qt.li .qt.lg .qt.lk.lc .qt.lk.ld .qp.lv .qp.lw .qt.n6 .qt.lk.n6 .px.li .px.lg .px.lc
.px.ld .pt.lw .4o.lc .4o.ld .2o 3.qx.lc.n9 .qx.n9 .qx.ld.n9 2.qx.n6 .qx.n6.n9 .pr.lc .pr.ld .q1.lc .q1.ld .q1.n9 .50
3.6bm .6bn 85.q1 4.23 .1t.lm 33.6mo.mw .6mq.mw j.6ms.mw v.6og.mw .6ok.mw .6oi.mw 1h.6pv.mw 5.6q0.mw 3.6q3.mw o.6qr.mw
2.6qt.mw r.6rg.mw 3.6rn.mw 3.6rp.mw 2.6rs.mw n.1p.mw 2.6sh.mw b.6rx.mw .1o.mw .1q.mw .6sk.mw .6sl.mw 3.6sy.mw .6sz.mw
3.6t2.mw .6t3.mw 7.6t6.mw .6t7.mw 3.6te.mw .6tf.mw 3.6ti.mw .6tj.mw z.6ua.mw .6ug.mw .6uh.mw .6uj.mw 1d.6t8.mw .6t9.mw
.6tt.mw .6tu.mw 7.6uq.mw .6ur.mw .6us.mw .6ut.mw 1o.9hk .9hl 1iq.8gt.mw 12o.9jf.9ll 2.9jh.9ll 2.9jj.9ll 2.9jl.9ll
2.9jn.9ll 2.9jp.9ll 2.9jr.9ll 2.9jt.9ll 2.9jv.9ll 2.9jx.9ll 2.9jz.9ll 2.9k1.9ll 3.9k4.9ll 2.9k6.9ll 2.9k8.9ll 7.9kf.9ll
.9kf.9lm 2.9ki.9ll .9ki.9lm 2.9kl.9ll .9kl.9lm 2.9ko.9ll .9ko.9lm 2.9kr.9ll .9kr.9lm n.9ja.9ll a.9lp.9ll e.9m3.9ll
2.9m5.9ll 2.9m7.9ll 2.9m9.9ll 2.9mb.9ll 2.9md.9ll 2.9mf.9ll 2.9mh.9ll 2.9mj.9ll 2.9ml.9ll 2.9mn.9ll 2.9mp.9ll 3.9ms.9ll
2.9mu.9ll 2.9mw.9ll 7.9n3.9ll .9n3.9lm 2.9n6.9ll .9n6.9lm 2.9n9.9ll .9n9.9lm 2.9nc.9ll .9nc.9lm 2.9nf.9ll .9nf.9lm
n.9ly.9ll 3.9nz.9ll .9o0.9ll .9o1.9ll .9o2.9ll 4.9od.9ll 13ia.rpk .kc4 .s7e .rt4 .lw1 .fg2 .gkl .vj0 .vj0 .hn5 .ssx .gw7
.hmw .jcm .ne1 .p6t .qin .qt6 .r20 .sjz .kxu .ljv .mah .mvy .q4d .sq2 .uep .fia .ghh .l50 .mjf .qi5 .v8e .ifk .m3v .qfh
.r50 .jih .pnc .qvz .iq2 .kd3 .lm2 .mpo .slq .fpi .g53 .gda .jwk .l3n .mj4 .nhj .pa9 .qh2 .qjg .s1b .tv6 .upb .v7e .nt8
.nzz .otc .q15 .t1g .vb3 .rfa .hjz .iro .okg .pdq .mle .nuy .rsy .ttj .hjs .i8y .kyb .lp6 .lxr .oq7 .oxj .tor .gcy .pe3
.g64 .g5o .o4c .ou6 .q29 .tpx .rk0 .jin .kxu .rge .fg9 .i5j .iz6 .mtj .n74 .gev .nwb .fr3 .iw9 .ff1 .lho .k1k .opu .gjn
.hge .ni9 .q4p .re2 .la2 .sds .lfs .jjy .put .jog .n6t .fji .g2x .g5l .kn5 .oo7 .prj .rf6 .ssv .gdx .gn6 .ho3 .ir0 .k3p
.m4e .nxm .tkd .ui2 .vbr .vda .gbf .kau .l87 .sbm .ino .j9s .jcw .jve .lyb .mdl .n0p .o22 .ovo .pdb .s9y .q9a .sgz .t3e
.g7r .gbn .gql .ma0 .r0i .re2 .iq1 .iyd .jnf .l9q .oji .mt1 .fl0 .h6h .i5j .iii .izg .muq .mzt .p7e .pc6 .svo .tti .tvs
.u1k .fpn .o1a .ss4 .trs .j4x .fie .fyy .i5q .i7z .k2h .kxu .mha .ncy .q9o .sjg .vil .k94 .tny .gax .kfv .kj7 .lkx .luk
.mx5 .n6h .nsb .opc .u3i .g31 .je6 .tq0 .fu3 .ie1 .lpm .sa2 .ivf .j7o .kk7 .mtj .tqe .g89 .glr .i91 .k5v .kem .ko8 .lid
.mx2 .naa .p6h .r0v .r1d .sss .tsy .gfz .lve .gm5 .mhc .n14 .qgq .tr7 .uvr .vbz .kgn .lor .pns .o97 .obk .olu .mo0 .m8p
.riw .fk0 .px2 .g8q .g7b .ip2 .jir .onq .i2t .ljy .kac .saj .qx8 .tot .r63 .iqb .g1s .gxs 3.hga 2.k8k 3.g66 .mqy .ngq
.ny4 .nz2 .nz9 .o0f .tw6 .on2 .p8d 2.qhe 2.rg8 3.shk .sn1 4.u7j .u7w .u94 .v5g .sm6 .trr .fqm .fzb .g25 .gcp .gdg .ggh
.gwt .gzq .h2g .hfk .hig .i90 .i9a .j2s .j8o .j9q .jci .k0f .k4i .k9d .kn9 .lmf .lqy .lya .mem .mjv .mxu .ntd .ny6 .nyh
.nyg .nyo .nyu .nz1 .o0d .o0e .o5c .o75 .og0 .ovo .ow9 .oxt .p6a .pad .pnx .prt .prt .q53 .r2o .r6e .rgh .ri1 .rtf .ruw
.sdy .shk .tsz .u0v .u2j .j1x .36cu .pp4 3.ffq .g51 .g2w .fpc .g1x .g3k .gcn .ge2 .gwt .gut .gwp .gyq .hga .hir .hms
.hn8 .huq .i08 .iqa .iqh .iuh .iwd .j4o .j7y .j60 .j9q .j8g .jci .jec .jpg .jrw .jte .k0m .k8k .kd3 .kd7 .keu .l89 .la2
.lkx .lwb .lvv .lya .m5a .mem .nmv .mk5 .mnj .mqy .n01 .n46 .n5n .nbx .nbz .ngq .nh7 .nhw .nka .nk0 .nv0 .o8h .og0 .ol7
.orf .ovo .p4u .pad .pxu .q27 .qrd .r41 .r5y .r6e .ren .rg8 .rez .rgh .rge .rfx .ri1 .rka .ruw .sag .sj6 .srd .sxi .tq4
.tsz .tw6 .tzv .u0v .u17 .u2j .umq .vj0 .313e .3138 .33dh .brx .cns .cop .39e1 .3bgw .3i6r .vgj .vim 1w.15l.14k
2.16a.14n b.161.14x .161.14y .161.14s.14x .161.14s.14y .15c.14n .15c.14o .15c.14s .15d.14s .15e.14s .15f.14s .15g.14s
.15h.14s .15i.14s 2.15k.14s .15l.14s .15m.14s .15n.14s .15o.14s 2.15q.14s 2.15s.14s .15t.14s 2.15v.14s .15w.14s
2.15y.14s .15z.14s .160.14s .161.14s .162.14s .15h.14p .15d.14v .15n.14v .15w.14v 22j.1fpu.lj r.1fq2.lj 246.1huh.1hve
2.1huj.1hve f.1hut.1hve 3n.1hyp.1hyf .1hyq.1hyf f0.1idj.1ida .1idj.1idz 1j.1if6.1ih5 2.1if8.1igr 9.1iff.1igy 3.1ifk.1ih5
1g.1igy.1igy 2.1igy.1igo .1igy.1ih5 6r.1int.1inu .1int.1ink 2.1int.1inx 70.1iuw.1iun .1iux.1iun ot.1jjp.1jjk
e7d.1xr2.1xr2 .1xr2.1xrd .1xr2.1xr3 .1xrd.1xr3 .1xr2.1xr4 .1xr2.1xr2.1xr3 .1xr2.1xrd.1xr3 .1xr2.1xr2.1xr4 2f4.206f.206f
.206b.206f .206b.206f.206f jqs.2jx3.2jxh .2jx4.2jxh .2jx4.2jxh.2jxq .2jx4.2jxh.2jxr .2jx4.2jxh.2jxs .2jx4.2jxh.2jxt
.2jx4.2jxh.2jxu 2f.2jzt.2jxh .2jzu.2jxh .2jzt.2jxh.2jxq .2jzu.2jxh.2jxq .2jzt.2jxh.2jxr .2jzu.2jxh.2jxr 1m4g.fgd .fg8
.fgh .2tcy .fog .fqm .fqz .fsy .fwa .fx5 .fzb .fyn .ae6 .2ud6 .g25 .g2c .g2s .g3b .2u58 .aex .g2v .g3x .2u6j .g47 .g4k
.fkc .g4s .g51 .3ly7 .g6t .g77 .afz .g8r .g92 .gaa .gaf .ahh .gcn .gcp .gdg .ge2 .ged .gee .gev .gg9 .ggh .ggq .ghf .ghp
.ghr .ghr .ghr .2v58 .m7k .gju .gkf .2vdv .gkr .gkx .gli .gpq .gmw .gnc .go8 .gpu .gs6 .gsw .gur .gv7 .gw4 .gw4 .gwp
.gx7 .gxf .gxu .h7a .gzq .h7b .h1t .h2s .g7b .hke .hce .hdg .he5 .haj .hf6 .hf5 .hik .2x9g .hki .hkn .hl2 .hlm .hlu .hnm
.2xm0 .2xnu .hrg .hsr .ht3 .hqw .huu .aum .av0 .hzc .i0u .i0u .2y88 .i4j .i54 .i5j .i5v .2yhk .i67 .i6e .itv .i76 .ayp
.i8w .i9a .ibk .ia5 .2z1g .if7 .2z1i .ige .igb .igs .ijl .ijm .b3j .ikd .ilk .im5 .ind .b4y .2zr7 .b5o .ipc .ipf .ipi
.iq2 .3pg2 .iri .3035 .3035 .poh .isi .isi .b7r .335k .3cgq .iua .iuj .b8j .ivu .ix9 .ixj .iyh .j29 .bay .ba4 .j2s .30t0
.j47 .j7s .j7w .j7y .j7w .j96 .j9q .jaq .jac .jan .jby .jci .jcm .jdc .jdn .jfh .jht .jis .jm8 .31n0 .jlp .jjw .jmw .jnn
.jqc .31td .js2 .jph .jop .bhq .ju1 .jum .jvh .juf .bjg .k0f .k18 .32mi .k4j .kc8 .k7d .bo9 .k9d .bns .bms .g42 .g45
.kcg .k9o .pf1 .deh .kd3 .kd7 .kdd .kf2 .ker .33cz .bpl .kje .kg5 .klu .kn9 .33hp .kni .kkf .kr8 .brx .ksi .kv7 .kx6
.l2g .33xf .l3v .bvc .l5t .34br .l78 .bwu .l82 .l9b .la2 .la3 .34p9 .2yvf .34sa .le6 .354s .lhb .lhp .lev .ljq .lku .lmf
.lkx .lm1 .lmg .lmt .357i .lkk .lrj .lta .c37 .lvv .lvr .35jl .lq1 .m0e .35ni .35ou .m2u .m61 .m5a .m57 .c5y .m6i .m7x
.m7r .m99 .2u5h .mdh .368z .mfw .36i3 .mjs .mk5 .mkw .36yw .mm8 .mmt .3779 .37dg .mt6 .mtn .cdo .mud .ce0 .ce0 .myv .mzg
.n01 .n0l .n2i .cgr .n50 .386u .n5q .389e .n74 .2zrz .nbk .38v5 .38vs .38zo .cn0 .cnc .nhw .394j .394i .395l .396b .nj2
.nj3 .nj3 .nka .cop .nm3 .cp2 .cra .39r1 .nri .nt8 .nv0 .ctf .3a5i .nyu .3a8q .3a9x .o0f .o2z .cvj .o5c .o5m .o5r .3at8
.3b1j .3b1j .oa6 .d1e .3b8r .og6 .og9 .d2f .3beo .onm .d5s .oo8 .oo3 .oow .3c06 .orn .d8h .ouf .ow2 .oxx .d9w .3ciw
.3cjr .dax .3cnt .p6i .3cqm .p79 .pa2 .pad .3d22 .3d43 .pcw .3d7s .pdc .33a7 .ded .pf6 .phf .dfv .pj2 .hx1 .3dlz .3dmd
.33bn .33bw .poh .pok .sda .dij .psh .psb .pst .gc3 .ptd .ptf .ptp .puu .3ebg .put .pwd .pyb .q0d .pwj .q0t .q1z .q53
.pxv .q16 .q18 .q1o .3eie .3eqz .3emt .dnv .q9d .q9f .qae .3g0a .qck .3f3g .dp9 .dpd .3f75 .3ff6 .dpn .qj4 .qjg .qjr
.qjt .qll .qko .qoe .qn6 .qrd .qp4 .qqz .qrq .dsn .qu9 .qv5 .dtl .qxs .qxv .3giv .r13 .r1a .dv9 .r22 .aez .3gz2 .3h46
.dz2 .dzb .rds .rfx .rka .rpx .3hrc .rsb .rsx .rvf .rxz .3i9b .2upw .s0b .rzw .s1c .2uvy .s7o .sag .3jki .3jl9 .sk4 .smp
.snl .3ju6 .snv .svs .t07 .t08 .sxo .t89 .t91 .3ksa .tjf .ej9 .tkn .3l2v .eli .ts3 .iia .tur .3ltx .3lzu .epa .epi .u00
.3mdm .er6 .3mhi .u17 .u17 .u21 .3mpi .u76 .eur .u95 .ucn .ude .uf2 .ez2 .3nsg .umq .uv4 .v0d .f66 .f71 .v3b .3owe .f7c
.3oxx .3p5a .3p8x .vcr .f9y .veh .vem .vet .vf3 .vfa .vgb .3pxc`;

/** For a character whose canonical combining class is not 0, the rank of that class among all classes. */
export const combiningRanks: string = `
lc.1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1g .1a .1a .1a .1a .1g .18 .1a
.1a .1a .1a .1a .16 .16 .1a .1a .1a .1a .16 .16 .1a .1a .1a .1a .1a .1a .1a .1a .1a .1a .1a .1 .1 .1 .1 .1 .1a .1a .1a
.1a .1f .1f .1f 3.1f 3.1j .1f .1a .1a .1a .1f .1f .1f .1a .1a 2.1f .1f .1f .1a .1a .1a .1a .1f .1g .1a .1a .1f .1h .1i
.1i .1h .1i .1i .1h .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f 7o.1f .1f .1f .1f .1f 7e.1a .1f .1f .1f .1f .1a
.1f .1f .1f .1b .1a .1f .1f .1f .1f .1f .1f .1a .1a .1a .1a .1a .1a .1f .1f .1a .1f .1f .1b .1e .1f .6 .7 .8 .9 .a .b .c
.d .e .f .f .g .h .i 2.j 2.k .l 2.1f .1a 2.e 21.1f .1f .1f .1f .1f .1f .1f .1f .q .r .s 1d.n .o .p .q .r .s .t .u .1f
.1f .1a .1a .1f .1f .1f .1f .1f .1a .1f .1f .1a h.v 2u.1f .1f .1f .1f .1f .1f .1f 3.1f .1f .1f .1f .1a .1f 3.1f .1f 2.1a
.1f .1f .1a 10.w v.1f .1a .1f .1f .1a .1f .1f .1a .1a .1a .1f .1a .1a .1f .1a .1f .1f .1f .1a .1f .1a .1f .1a .1f .1a
.1f .1f 4h.1f .1f .1f .1f .1f .1f .1f .1a .1f a.1a p.1f .1f .1f .1f 2.1f .1f .1f .1f .1f .1f .1f .1f .1f 2.1f .1f .1f
2.1f .1f .1f .1f .1f 18.1a .1a .1a 1o.1f .1f .1a .1a .1a .1f .1f .1f .1f 17.1f .1f .1f .1f .1f .1a .1a .1a .1a .1a .1f
.1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f 2.1a .1f .1f .1a .1f .1f .1a .1f .1f .1f .1a .1a .1a .n .o .p .1f
.1f .1f .1a .1f .1f .1a .1a .1f .1f .1f .1f .1f 1p.3 h.5 4.1f .1a .1f .1f 2w.3 h.5 1d.1f 1q.3 h.5 33.3 h.5 33.3 h.5 3k.5
33.3 h.5 8.x .y 2u.3 h.5 32.5 .5 h.5 3h.5 32.z .z .5 e.10 .10 .10 .10 31.11 .11 .5 e.12 .12 .12 .12 25.1a .1a s.1a 2.1a
2.18 1k.13 .14 2.15 6.14 .14 .14 .14 3.14 2.1f .1f .5 2.1f .1f 1r.1a 35.3 2.5 .5 2b.1a k0.1f .1f .1f qd.5 .5 v.5 4e.5
b.1f 5o.1e 40.1b .1f .1a 64.1f .1a 20.5 l.1f .1f .1f .1f .1f .1f .1f .1f 3.1a 1d.1f .1f .1f .1f .1f .1a .1a .1a .1a .1a
.1a .1f .1f .1a 2.1a .1a .1f .1f .1a .1a .1f .1f .1f .1f .1f .1a .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f
.1f .1f .1f .1f .1a 3.1f .1f .1f .1f .1f .1f .1a .1f .1f .1f .1f .1i 21.3 g.5 13.1f .1a .1f .1f .1f .1f .1f .1f .1f 1j.5
.5 1n.3 c.5 .5 1w.3 49.1f .1f .1f 2.1 .1a .1a .1a .1a .1a .1f .1f .1a .1a .1a .1a .1f 2.1 .1 .1 .1 .1 .1 .1 5.1a 7.1f
4.1f .1f 5j.1f .1f .1a .1f .1f .1f .1f .1f .1f .1f .1a .1f .1f .1i .17 .1a .16 .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f
.1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1g .1e .1e
.1a .19 .1f .1h .1a .1f .1a k1.1f .1f .1 .1 .1f .1f .1f .1f .1 .1 .1 .1f .1f 5.1f 4.1 .1 .1f .1a .1f .1 .1 .1a .1a .1a
.1a .1f 2db.1f .1f .1f 3y.5 2p.1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f
.1f .1f .1f .1f .1f .1f .1f .1f .1f .1f ff.19 .1e .1g .1b .1c .1c 2y.4 .4 n9x.1f 5.1f .1f .1f .1f .1f .1f .1f .1f .1f
.1f x.1f .1f 29.1f .1f 7p.5 12.5 48.5 s.1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f 1m.1a .1a
.1a 12.5 2o.3 d.5 6o.1f 2.1f .1f .1a 3.1f .1f 6.1f .1f 2.1f 1h.5 6v.5 fn5.m le.1f .1f .1f .1f .1f .1f .1f .1a .1a .1a
.1a .1a .1a .1a .1f .1f r2.1a 6b.1a 46.1f .1f .1f .1f .1f 1ar.1a 2.1f 15.1f .1 .1a 5.5 4m.1f .1a fy.1f .1f .1f .1f 1u.1f
.1f .1f .1f .1f 8u.1f .1f 26.1a .1a 2.1a .1a .1a 1z.1a .1a .1f .1f .1f .1a .1f .1a .1a .1a .1a 1e.1f .1a .1f .1a 5d.5
16.5 f.5 1m.5 .3 1y.1f .1f .1f 1d.5 .5 1r.3 25.5 a.3 2z.5 .3 4z.3 .5 29.3 .3 h.5 p.1f .1f .1f .1f .1f .1f .1f 4.1f .1f
.1f .1f .1f 2i.5 .5 .5 36.5 4.3 o.1f 2s.5 .3 70.5 .3 3j.5 3b.5 .3 38.5 7i.5 .3 77.5 .5 5.3 4d.5 2c.5 j.5 2a.5 bq.5 77.3
2.5 .5 2a.5 bu.5 .5 d0t.5 1xd.1 .1 .1 .1 .1 1o.1f .1f .1f .1f .1f .1f .1f xm.2 .2 f59.1 43r.18 .18 .1 .1 .1 4.1d .18 .18
.18 .18 .18 9.1a .1a .1a .1a .1a .1a .1a .1a 3.1f .1f .1f .1f .1f .1a .1a v.1f .1f .1f .1f 45.1f .1f .1f 2po.1f .1f .1f
.1f .1f .1f .1f 2.1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f .1f 3.1f .1f .1f .1f .1f .1f .1f 2.1f
.1f 2.1f .1f .1f .1f .1f 2t.1f 4h.1f .1f .1f .1f .1f .1f .1f ag.1f 1q.1f .1f .1f .1f e5.1g .1g .1a .1f 73.1f .1a 6s.1f
3.1f 8.1f .1f 6.1f d7.1a .1a .1a .1a .1a .1a .1a 32.1f .1f .1f .1f .1f .1f .3`;

/** The code points of the full case folding of a character that has no decomposition. They are of class 0, and have none either. */
export const caseFoldings: string = `
1t.2p .2q .2r .2s .2t .2u .2v .2w .2x .2y .2z .30 .31 .32 .33 .34 .35 .36 .37 .38 .39 .3a .3b .3c .3d .3e 2j.qk h.6e
a.6o 8.6w 6.72 .37.37 1d.7l m.87 c.8j d.8w 2.8y 8.jg.32 .97 8.9f k.9z p.37 2.gj .ar 2.at 2.gk .aw 2.gm .gn .b0 3.d9 .gp
.gr .b6 2.gw .gz 2.h5 .h4 .bd 4.hb .he 2.hh 3.bn 2.bp 2.hs .bs 2.hv 3.bx 2.i0 3.i2 .i3 .c4 2.c6 2.ia .c9 4.cd 8.cm .cm
2.cp .cp 2.cs .cs p.dh d.dv .dv 4.b9 .cf 11.f1 4.bi 2.f7 2.f9 m.8rp .fw 2.be .8rq 3.g2 2.ao .i1 .i4 .g7 2.g9 2.gb 2.gd
2.gf 6v.qh 17.oh 2.oj 4.on 9.s3 i.q9 .qa .qb .qc .qd .qe .qf .qg .qh .qi .qj .qk .ql .qm .qn .qo .qp 2.qr .qs .qt .qu
.qv .qw .qx p.qr d.rb .qa .qg 4.qu .qo 2.rd 2.rf 2.rh 2.rj 2.rl 2.rn 2.rp 2.rr 2.rt 2.rv 2.rx 2.rz 2.qi .qp 3.qg .qd
2.s8 2.s2 .sb 3.or .os .ot 3.uq 2.us .ut .uu 2.uw .ux .uy .uz 4.v3 .ts .tt .tu .tv .tw .tx .ty .tz .u0 2.u2 .u3 .u4 .u5
.u6 .u7 .u8 .u9 .ua .ub .uc .ud .ue .uf .ug .uh .ui .uj .uk .ul .um .un 1d.v5 2.v7 2.v9 2.vb 2.vd 2.vf 2.vh 2.vj 2.vl
2.vn 2.vp 4.vt 2.vv 2.vx 2.vz 2.w1 a.wb 2.wd 2.wf 2.wh 2.wj 2.wl 2.wn 2.wp 2.wr 2.wt 2.wv 2.wx 2.wz 2.x1 2.x3 2.x5 2.x7
2.x9 2.xb 2.xd 2.xf 2.xh 2.xj 2.xl 2.xn 2.xp 2.xr 2.y7 3.xw 2.xy 2.y0 2.y2 2.y4 2.y6 7.yd 4.yh 8.yp 8.yx e.zb 4.zf 2.zh
2.zj 2.zl 2.zn 2.zp 2.zr 2.zt 2.zv 2.zx 2.zz 2.101 2.103 2.105 2.107 2.109 2.10b 2.10d 2.10f 2.10h 2.10j 2.10l 2.10n
2.10p 2.10r 2.10t 2.10v 3.129 .12a .12b .12c .12d .12e .12f .12g .12h .12i .12j .12k .12l .12m .12n .12o .12p .12q .12r
.12s .12t .12u .12v .12w .12x .12y .12z .130 .131 .132 .133 .134 .135 .136 .137 .138 .139 .13a 1d.12d.136 26x.8w0 .8w1
.8w2 .8w3 .8w4 .8w5 .8w6 .8w7 .8w8 .8w9 .8wa .8wb .8wc .8wd .8we .8wf .8wg .8wh .8wi .8wj .8wk .8wl .8wm .8wn .8wo .8wp
.8wq .8wr .8ws .8wt .8wu .8wv .8ww .8wx .8wy .8wz .8x0 .8x1 2.8x3 6.8x9 mj.3xs .3xt .3xu .3xv .3xw .3xx 1oj.tu .tw .u6
.u9 .ua .ua .ui .v7 .wuj .5my 7.3bk .3bl .3bm .3bn .3bo .3bp .3bq .3br .3bs .3bt .3bu .3bv .3bw .3bx .3by .3bz .3c0 .3c1
.3c2 .3c3 .3c4 .3c5 .3c6 .3c7 .3c8 .3c9 .3ca .3cb .3cc .3cd .3ce .3cf .3cg .3ch .3ci .3cj .3ck .3cl .3cm .3cn .3co .3cp
.3cq 3.3ct .3cu .3cv d7.2p.ji 4.37.37 2k.64b 2.64d 2.64f fo.6ku 1a.6ls .6lt .6lu .6lv .6lw .6lx .6ly .6lz .6m0 .6m1 .6m2
.6m3 .6m4 .6m5 .6m6 .6m7 k.6mc mr.79s .79t .79u .79v .79w .79x .79y .79z .7a0 .7a1 .7a2 .7a3 .7a4 .7a5 .7a6 .7a7 .7a8
.7a9 .7aa .7ab .7ac .7ad .7ae .7af .7ag .7ah 1f5.8q8 .8q9 .8qa .8qb .8qc .8qd .8qe .8qf .8qg .8qh .8qi .8qj .8qk .8ql
.8qm .8qn .8qo .8qp .8qq .8qr .8qs .8qt .8qu .8qv .8qw .8qx .8qy .8qz .8r0 .8r1 .8r2 .8r3 .8r4 .8r5 .8r6 .8r7 .8r8 .8r9
.8ra .8rb .8rc .8rd .8re .8rf .8rg .8rh .8ri .8rj 1d.8rl 2.h7 .5tp .hp 3.8rs 2.8ru 2.8rw 2.gh .hd .gg .gi 2.8s3 3.8s6
9.fz .g0 .8sh 2.8sj 2.8sl 2.8sn 2.8sp 2.8sr 2.8st 2.8sv 2.8sx 2.8sz 2.8t1 2.8t3 2.8t5 2.8t7 2.8t9 2.8tb 2.8td 2.8tf
2.8th 2.8tj 2.8tl 2.8tn 2.8tp 2.8tr 2.8tt 2.8tv 2.8tx 2.8tz 2.8u1 2.8u3 2.8u5 2.8u7 2.8u9 2.8ub 2.8ud 2.8uf 2.8uh 2.8uj
2.8ul 2.8un 2.8up 2.8ur 2.8ut 2.8uv 2.8ux 2.8uz 2.8v1 2.8v3 2.8v5 2.8v7 9.8vg 2.8vi 5.8vn nym.wu9 2.wub 2.wud 2.wuf
2.wuh 2.wuj 2.wul 2.wun 2.wup 2.wur 2.wut 2.wuv 2.wux 2.wuz 2.wv1 2.wv3 2.wv5 2.wv7 2.wv9 2.wvb 2.wvd 2.wvf 2.wvh k.ww1
2.ww3 2.ww5 2.ww7 2.ww9 2.wwb 2.wwd 2.wwf 2.wwh 2.wwj 2.wwl 2.wwn 2.wwp 2.wwr 3s.x0j 2.x0l 2.x0n 2.x0p 2.x0r 2.x0t 2.x0v
4.x0z 2.x11 2.x13 2.x15 2.x17 2.x19 2.x1b 2.x1d 2.x1f 2.x1h 2.x1j 2.x1l 2.x1n 2.x1p 2.x1r 2.x1t 2.x1v 2.x1x 2.x1z 2.x21
2.x23 2.x25 2.x27 2.x29 2.x2b 2.x2d 2.x2f 2.x2h 2.x2j 2.x2l 2.x2n b.x2y 2.x30 2.5tl .x33 2.x35 2.x37 2.x39 2.x3b 5.x3g
2.h1 3.x3l 2.x3n 4.x3r 2.x3t 2.x3v 2.x3x 2.x3z 2.x41 2.x43 2.x45 2.x47 2.x49 2.h2 .gs .gx .h8 .h6 2.im .hz .il .xub .x4l
2.x4n 2.x4p 2.x4r 2.x4t 2.x4v 2.x4x 2.x4z 2.x3o .hu .5u6 .x54 2.x56 2.h0 .x59 2.x5b 2.x5d 2.x5f 2.x5h 2.x5j 2.x5l 2.x5n
2.bf p.x6e or.3vk .3vl .3vm .3vn .3vo .3vp .3vq .3vr .3vs .3vt .3vu .3vv .3vw .3vx .3vy .3vz .3w0 .3w1 .3w2 .3w3 .3w4
.3w5 .3w6 .3w7 .3w8 .3w9 .3wa .3wb .3wc .3wd .3we .3wf .3wg .3wh .3wi .3wj .3wk .3wl .3wm .3wn .3wo .3wp .3wq .3wr .3ws
.3wt .3wu .3wv .3ww .3wx .3wy .3wz .3x0 .3x1 .3x2 .3x3 .3x4 .3x5 .3x6 .3x7 .3x8 .3x9 .3xa .3xb .3xc .3xd .3xe .3xf .3xg
.3xh .3xi .3xj .3xk .3xl .3xm .3xn .3xo .3xp .3xq .3xr fnl.2u.2u .2u.2x .2u.30 .2u.2u.2x .2u.2u.30 .37.38 .37.38
d.12s.12u .12s.12d .12s.12j .132.12u .12s.12l sq.1ef5 .1ef6 .1ef7 .1ef8 .1ef9 .1efa .1efb .1efc .1efd .1efe .1eff .1efg
.1efh .1efi .1efj .1efk .1efl .1efm .1efn .1efo .1efp .1efq .1efr .1efs .1eft .1efu xy.1fe0 .1fe1 .1fe2 .1fe3 .1fe4
.1fe5 .1fe6 .1fe7 .1fe8 .1fe9 .1fea .1feb .1fec .1fed .1fee .1fef .1feg .1feh .1fei .1fej .1fek .1fel .1fem .1fen .1feo
.1fep .1feq .1fer .1fes .1fet .1feu .1fev .1few .1fex .1fey .1fez .1ff0 .1ff1 .1ff2 .1ff3 3t.1fiw .1fix .1fiy .1fiz
.1fj0 .1fj1 .1fj2 .1fj3 .1fj4 .1fj5 .1fj6 .1fj7 .1fj8 .1fj9 .1fja .1fjb .1fjc .1fjd .1fje .1fjf .1fjg .1fjh .1fji .1fjj
.1fjk .1fjl .1fjm .1fjn .1fjo .1fjp .1fjq .1fjr .1fjs .1fjt .1fju .1fjv 4d.1fo7 .1fo8 .1fo9 .1foa .1fob .1foc .1fod
.1foe .1fof .1fog .1foh 2.1foj .1fok .1fol .1fom .1fon .1foo .1fop .1foq .1for .1fos .1fot .1fou .1fov .1fow .1fox
2.1foz .1fp0 .1fp1 .1fp2 .1fp3 .1fp4 .1fp5 2.1fp7 .1fp8 1d7.1h34 .1h35 .1h36 .1h37 .1h38 .1h39 .1h3a .1h3b .1h3c .1h3d
.1h3e .1h3f .1h3g .1h3h .1h3i .1h3j .1h3k .1h3l .1h3m .1h3n .1h3o .1h3p .1h3q .1h3r .1h3s .1h3t .1h3u .1h3v .1h3w .1h3x
.1h3y .1h3z .1h40 .1h41 .1h42 .1h43 .1h44 .1h45 .1h46 .1h47 .1h48 .1h49 .1h4a .1h4b .1h4c .1h4d .1h4e .1h4f .1h4g .1h4h
.1h4i 4e.1h80 .1h81 .1h82 .1h83 .1h84 .1h85 .1h86 .1h87 .1h88 .1h89 .1h8a .1h8b .1h8c .1h8d .1h8e .1h8f .1h8g .1h8h
.1h8i .1h8j .1h8k .1h8l 27v.1jgg .1jgh .1jgi .1jgj .1jgk .1jgl .1jgm .1jgn .1jgo .1jgp .1jgq .1jgr .1jgs .1jgt .1jgu
.1jgv .1jgw .1jgx .1jgy .1jgz .1jh0 .1jh1 .1jh2 .1jh3 .1jh4 .1jh5 .1jh6 .1jh7 .1jh8 .1jh9 .1jha .1jhb gw1.20dc .20dd
.20de .20df .20dg .20dh .20di .20dj .20dk .20dl .20dm .20dn .20do .20dp .20dq .20dr .20ds .20dt .20du .20dv .20dw .20dx
.20dy .20dz .20e0 .20e1 .20e2 .20e3 .20e4 .20e5 .20e6 .20e7 1t.20fv .20fw .20fx .20fy .20fz .20g0 .20g1 .20g2 .20g3
.20g4 .20g5 .20g6 .20g7 .20g8 .20g9 .20ga .20gb .20gc .20gd .20ge .20gf .20gg .20gh .20gi .20gj o5k.2oma .2omb .2omc
.2omd .2ome .2omf .2omg .2omh .2omi .2omj .2omk .2oml .2omm .2omn .2omo .2omp .2omq .2omr .2oms .2omt .2omu .2omv .2omw
.2omx .2omy .2omz .2on0 .2on1 .2on2 .2on3 .2on4 .2on5 .2on6 .2on7`;
