# The adapter's entry point. All other rules must come with the libraries, as they do for an app.
-keep class conformance.AdapterKt { public static void main(java.lang.String[]); }

# Android's default configuration has the same effect.
-keepclassmembers enum * { public static **[] values(); }

# The result runs on the JDK, which lacks the classes that OkHttp and the coroutines use on Android.
-dontwarn android.**

# ProGuard narrows some types in the coroutines library wrongly, and the JVM's verifier rejects the result.
-optimizations !method/specialization/*,!field/specialization/*
