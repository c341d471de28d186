var t=(e,i,...n)=>e.query(i,n,AbortSignal.timeout(1e4)),r=e=>t(e,"signins"),s=(e,i)=>t(e,"signins.end",i);export{t as a,r as b,s as c};
